namespace MultiDc.Wan.Links;

/// <summary>The rules for packets in one direction between two datacenters. By default, nothing happens to them.</summary>
internal sealed record LinkRules
{
    /// <summary>The maximum delay in milliseconds.</summary>
    public const double MaxDelayMs = 60_000;

    /// <summary>The delay of a packet in one direction, in milliseconds.</summary>
    public double DelayMs { get; init; }

    /// <summary>A temporary addition to <see cref="DelayMs"/>. Healing removes it.</summary>
    public double SlowMs { get; init; }

    /// <summary>The greatest random difference of a packet's delay, in milliseconds, in both directions. Packets stay in order.</summary>
    public double JitterMs { get; init; }

    /// <summary>The share of packets that are lost, 0 to 1.</summary>
    public double Loss { get; init; }

    /// <summary>The share of packets that arrive twice, 0 to 1.</summary>
    public double Duplicate { get; init; }

    /// <summary>
    /// The share of packets that later ones can overtake, 0 to 1. Their delay grows by up to the same time again, or by up to 1 ms if that
    /// is longer.
    /// </summary>
    public double Reorder { get; init; }

    /// <summary>The rate at which packets pass to each destination address, in kbit/s. Null if there is no limit.</summary>
    public double? RateKbit { get; init; }

    /// <summary>True if no packet arrives, including those that are on the way.</summary>
    public bool Cut { get; init; }

    /// <summary>Describes rules that are not valid.</summary>
    public IEnumerable<string> Problems()
    {
        if (RateKbit is { } rate && !(rate >= 1 && double.IsFinite(rate)))
        {
            yield return $"rateKbit {rate} is not a number of at least 1";
        }

        foreach (var (name, value) in new[] { ("delayMs", DelayMs), ("slowMs", SlowMs), ("jitterMs", JitterMs) })
        {
            if (!(value is >= 0 and <= MaxDelayMs))
            {
                yield return $"{name} {value} is not within 0 to {MaxDelayMs}";
            }
        }

        foreach (var (name, value) in new[] { ("loss", Loss), ("duplicate", Duplicate), ("reorder", Reorder) })
        {
            if (!(value is >= 0 and <= 1))
            {
                yield return $"{name} {value} is not within 0 to 1";
            }
        }
    }
}

/// <summary>New values for some of the rules. Null: the rule keeps its value.</summary>
internal sealed record LinkRulesChange
{
    /// <summary>See <see cref="LinkRules.DelayMs"/>.</summary>
    public double? DelayMs { get; init; }

    /// <summary>See <see cref="LinkRules.SlowMs"/>.</summary>
    public double? SlowMs { get; init; }

    /// <summary>See <see cref="LinkRules.JitterMs"/>.</summary>
    public double? JitterMs { get; init; }

    /// <summary>See <see cref="LinkRules.Loss"/>.</summary>
    public double? Loss { get; init; }

    /// <summary>See <see cref="LinkRules.Duplicate"/>.</summary>
    public double? Duplicate { get; init; }

    /// <summary>See <see cref="LinkRules.Reorder"/>.</summary>
    public double? Reorder { get; init; }

    /// <summary>See <see cref="LinkRules.RateKbit"/>.</summary>
    public double? RateKbit { get; init; }

    /// <summary>See <see cref="LinkRules.Cut"/>.</summary>
    public bool? Cut { get; init; }

    /// <summary>Returns the rules with the new values.</summary>
    public LinkRules ApplyTo(LinkRules rules) => rules with
    {
        DelayMs = DelayMs ?? rules.DelayMs,
        SlowMs = SlowMs ?? rules.SlowMs,
        JitterMs = JitterMs ?? rules.JitterMs,
        Loss = Loss ?? rules.Loss,
        Duplicate = Duplicate ?? rules.Duplicate,
        Reorder = Reorder ?? rules.Reorder,
        RateKbit = RateKbit ?? rules.RateKbit,
        Cut = Cut ?? rules.Cut,
    };
}
