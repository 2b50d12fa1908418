namespace MultiDc.SignalR.Core;

/// <summary>The numbers are a format on the wire.</summary>
internal enum MessageKind
{
    All = 0,
    Groups = 1,
    Users = 2,
    Connections = 3,

    /// <summary>Adds a connection to a group. Its server answers with a <see cref="Receipt"/>.</summary>
    Join = 4,

    /// <summary>Removes a connection from a group. Its server answers with a <see cref="Receipt"/>.</summary>
    Leave = 5,

    /// <summary>Calls a connection's client. Its server answers with a <see cref="Receipt"/>, then a <see cref="Result"/>.</summary>
    Invoke = 6,

    Receipt = 7,
    Result = 8,
}

/// <summary>A hub message in one hub protocol.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Payload")]
internal sealed record Payload([property: Id(0)] string Protocol, [property: Id(1)] byte[] Bytes);

/// <summary>What one process tells all servers.</summary>
/// <param name="Kind">What they must do.</param>
/// <param name="Hub">The full name of the hub's class.</param>
/// <param name="Names">The groups, users or connections.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Message")]
internal sealed record Message([property: Id(0)] MessageKind Kind, [property: Id(1)] string Hub, [property: Id(2)] string[] Names)
{
    private const int OverheadBytes = 128;

    [Id(3)]
    public Payload[] Payloads { get; init; } = [];

    /// <summary>The connections that do not get it.</summary>
    [Id(4)]
    public string[] Excluded { get; init; } = [];

    /// <summary>The group to join or leave.</summary>
    [Id(5)]
    public string? Group { get; init; }

    /// <summary>The id that a request and its answers share.</summary>
    [Id(6)]
    public string? Request { get; init; }

    /// <summary>About how much memory it takes.</summary>
    public long CountBytes() =>
        OverheadBytes + Payloads.Sum(static payload => (long)payload.Bytes.Length) + CountBytes(Names) + CountBytes(Excluded)
        + (sizeof(char) * (Group?.Length ?? 0));

    private static long CountBytes(string[] names) => names.Sum(static name => sizeof(char) * (name.Length + 1L));
}
