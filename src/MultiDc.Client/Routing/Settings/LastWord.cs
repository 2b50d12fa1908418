namespace MultiDc.Routing.Settings;

/// <summary>
/// Lets code override the configuration. Code adds to the lists that the configuration has filled, so an element that both name would be
/// listed twice. This class removes the configured one.
/// </summary>
internal static class LastWord
{
    /// <summary>Lets code change the options, and removes the datacenters that it replaces.</summary>
    public static void Configure<TOptions>(TOptions options, Action<TOptions>? configure)
        where TOptions : MultiDcTopologyOptions
    {
        var before = options.Datacenters.ToArray();
        configure?.Invoke(options);
        RemoveReplaced(options.Datacenters, before, static datacenter => datacenter.Name);
    }

    /// <summary>Removes the configured elements that code has added again.</summary>
    public static void RemoveReplaced<T>(IList<T> list, IReadOnlyList<T> before, Func<T, string> nameOf)
    {
        if (!list.Take(before.Count).SequenceEqual(before))
        {
            // The code has created a new list.
            return;
        }

        var added = list.Skip(before.Count).Select(nameOf).ToHashSet();
        for (var i = before.Count - 1; i >= 0; i--)
        {
            if (added.Contains(nameOf(before[i])))
            {
                list.RemoveAt(i);
            }
        }
    }
}
