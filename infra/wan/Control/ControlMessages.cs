using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Wan.Links;

namespace MultiDc.Wan.Control;

/// <summary>A request to a running WAN: one line of JSON.</summary>
internal sealed record ControlRequest
{
    /// <summary>The version of requests and replies.</summary>
    public const int CurrentVersion = 1;

    /// <summary>Returns the links and their rules. Changes nothing.</summary>
    public const string State = "state";

    /// <summary>Changes rules.</summary>
    public const string Set = "set";

    /// <summary>Restores the rules with which the WAN was started.</summary>
    public const string Heal = "heal";

    /// <summary><see cref="CurrentVersion"/>.</summary>
    public required int Version { get; init; }

    /// <summary><see cref="State"/>, <see cref="Set"/> or <see cref="Heal"/>.</summary>
    public required string Command { get; init; }

    /// <summary>The directions to change, each as <c>from:to</c>, where <c>*</c> stands for every datacenter. Null: all.</summary>
    public IReadOnlyList<string>? Links { get; init; }

    /// <summary>With <see cref="Set"/>: the rules to change.</summary>
    public LinkRulesChange? Rules { get; init; }
}

/// <summary>The answer to a <see cref="ControlRequest"/>: one line of JSON.</summary>
internal sealed record ControlReply
{
    /// <summary><see cref="ControlRequest.CurrentVersion"/>.</summary>
    public required int Version { get; init; }

    /// <summary>Why nothing was changed. Null if the request was carried out.</summary>
    public string? Error { get; init; }

    /// <summary>How long the WAN has been running. Use it to compute rates from the counters of two replies.</summary>
    public double UptimeSeconds { get; init; }

    /// <summary>The number of packets that belong to no datacenter.</summary>
    public long StrayPackets { get; init; }

    /// <summary>The number of packets that the kernel did not accept, because an interface is down.</summary>
    public long FailedWrites { get; init; }

    /// <summary>All directions, after the change.</summary>
    public IReadOnlyList<LinkState> Links { get; init; } = [];
}

/// <summary>One direction between two datacenters.</summary>
internal sealed record LinkState
{
    /// <summary>The datacenter that sends.</summary>
    public required string From { get; init; }

    /// <summary>The datacenter that receives.</summary>
    public required string To { get; init; }

    /// <summary>The current rules.</summary>
    public required LinkRules Rules { get; init; }

    /// <summary>The number of packets on the way.</summary>
    public required int QueuedPackets { get; init; }

    /// <summary>The counters since the start.</summary>
    public required LinkCounters Counters { get; init; }
}

/// <summary>Converts requests and replies to JSON and back.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ControlRequest))]
[JsonSerializable(typeof(ControlReply))]
internal sealed partial class ControlJson : JsonSerializerContext
{
    /// <exception cref="JsonException">The line is not a request.</exception>
    public static ControlRequest ReadRequest(string line) =>
        JsonSerializer.Deserialize(line, Default.ControlRequest) ?? throw new JsonException("null is no request");

    /// <exception cref="JsonException">The line is not a reply.</exception>
    public static ControlReply ReadReply(string line) =>
        JsonSerializer.Deserialize(line, Default.ControlReply) ?? throw new JsonException("null is no reply");

    public static string Write(ControlRequest request) => JsonSerializer.Serialize(request, Default.ControlRequest);

    public static string Write(ControlReply reply) => JsonSerializer.Serialize(reply, Default.ControlReply);
}
