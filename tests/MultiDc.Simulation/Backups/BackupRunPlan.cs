namespace MultiDc.Simulation.Backups;

/// <summary>What can happen in a run. Each seed allows only some kinds, so that rare combinations get their turn.</summary>
internal enum BackupFault
{
    Split,
    Drop,
    ForgetHistory,
    ShardOutage,
    WriterChange,
    ClockStep,
    KeyRotation,
    BucketErrors,
    BucketOutage,
    RefusedDeletions,
    Damage,
    Forget,
}

/// <summary>How large the writes of a run get. Large ones are rare, because every later point reads them again.</summary>
internal enum WriteSizes
{
    Small,

    /// <summary>Also the longest keys and the largest values.</summary>
    LargestValues,

    /// <summary>Also one batch that changes more bytes than an object holds.</summary>
    OversizedBatch,
}

/// <summary>The settings and faults of one seed.</summary>
internal sealed record BackupRunPlan(
    TimeSpan PointEvery, TimeSpan Every, TimeSpan Keep, TimeSpan VerifyEvery, bool IsContinuous, TimeSpan Length, WriteSizes Sizes,
    bool HasStaging, bool HasClone, IReadOnlyList<BackupFault> Faults)
{
    public static BackupRunPlan Draw(ulong seed, RunRandom random)
    {
        var pointEvery = TimeSpan.FromMinutes(random.PickOf(1, 2, 2, 3));
        var every = pointEvery * random.PickOf(4, 7, 12, 40);
        var sizes = WriteSizes.Small;
        if (seed % 20 == 7)
        {
            sizes = seed % 200 == 7 ? WriteSizes.OversizedBatch : WriteSizes.LargestValues;
        }

        var share = random.PickOf(0.2, 0.4, 0.8);
        return new(
            pointEvery, every, Keep: every * random.PickOf(1, 1, 2), VerifyEvery: pointEvery * random.PickOf(5, 15),
            IsContinuous: sizes == WriteSizes.OversizedBatch || !random.OneIn(6), Length: pointEvery * random.Next(15, 45), sizes,
            HasStaging: random.OneIn(4), HasClone: random.OneIn(4), [.. Enum.GetValues<BackupFault>().Where(_ => random.Chance(share))]);
    }

    public BackupSettings ToSettings() => new()
    {
        To = "simulated", Encryption = "none", Continuous = IsContinuous, PointEvery = Text(PointEvery), Every = Text(Every),
        Keep = Text(Keep), VerifyEvery = Text(VerifyEvery),
    };

    public override string ToString() =>
        $"points every {PointEvery}, chains every {Every}, kept for {Keep}, verified every {VerifyEvery}, continuous {IsContinuous}, "
        + $"{Sizes} writes for {Length}, staging {HasStaging}, clone {HasClone}, faults: {string.Join(' ', Faults)}";

    private static string Text(TimeSpan length) => $"{(long)length.TotalSeconds}s";
}
