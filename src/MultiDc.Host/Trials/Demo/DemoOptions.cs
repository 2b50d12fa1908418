using MultiDc.CommandLine.Loading;

namespace MultiDc.Trials.Demo;

/// <summary>The options of the demo.</summary>
internal sealed record DemoOptions
{
    /// <summary>The file to load. Null: the demo's own data.</summary>
    public string? LoadFile { get; init; }

    /// <summary>The column that contains the key.</summary>
    public string? KeyColumn { get; init; }

    /// <summary>How to read the file. Null: its name shows that.</summary>
    public RowFileOptions? Written { get; init; }

    /// <summary>The folder for the stores, logs and configurations of the datacenters.</summary>
    public required string Folder { get; init; }

    /// <summary>The file for the history. Null: do not write it.</summary>
    public string? HistoryFile { get; init; }

    /// <summary>How often a datacenter is killed.</summary>
    public int Kills { get; init; } = 1;

    /// <summary>How long a killed datacenter stays down.</summary>
    public TimeSpan Downtime { get; init; } = TimeSpan.FromSeconds(6);

    /// <summary>The minimum time that readers and writers run.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary>The number of shards.</summary>
    public int Shards { get; init; } = 8;

    /// <summary>The number of readers in each datacenter, and also of writers.</summary>
    public int Workers { get; init; } = 6;

    /// <summary>How often all datacenters together increment one counter.</summary>
    public int Increments { get; init; } = 1000;

    /// <summary>The seed of all random choices.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>True if all connections use TLS, and the silos check the rights of users.</summary>
    public bool Secure { get; init; }

    /// <summary>A rule to break on purpose, to see that the verdict notices it. Null: none.</summary>
    public string? Break { get; init; }
}
