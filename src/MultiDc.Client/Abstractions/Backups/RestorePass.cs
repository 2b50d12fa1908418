namespace MultiDc;

/// <summary>
/// Marks the requests of a restore, so that <see cref="RestoreGate"/> admits them. It is in Orleans' request context, so it passes through
/// any wrapper of the client, and ends with the asynchronous method that has shown it. It gives no permission.
/// </summary>
internal static class RestorePass
{
    public const string ContextKey = "multidc.restore";

    /// <summary>The id with which a restore reads a keyspace that it has not closed yet.</summary>
    public const string Look = "look";

    /// <summary>Such a request must not share a call with others, because a call has only one context.</summary>
    public static bool IsShown => RequestContext.Get(ContextKey) is not null;

    public static void Show(string keyspace, string restore) => RequestContext.Set(ContextKey, $"{keyspace}/{restore}");

    /// <summary>The id of the restore that sends the current request to this keyspace. Null if another client does.</summary>
    public static string? Find(string keyspace) =>
        RequestContext.Get(ContextKey) is string pass && pass.Split('/') is [var name, var restore] && name == keyspace ? restore : null;
}
