using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;

namespace MultiDc.Web.Console.Data;

/// <summary>What the page sends and gets. Arrays of bytes are Base64. The page's types describe each field.</summary>
/// <remarks>Only metadata is generated: the generated writers, which take over after ten answers, write a null array as "".</remarks>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(DataRequest))]
[JsonSerializable(typeof(LocksRequest))]
[JsonSerializable(typeof(ServicesRequest))]
[JsonSerializable(typeof(DataProblem))]
[JsonSerializable(typeof(Visitor))]
[JsonSerializable(typeof(ReadableKeyspaces))]
[JsonSerializable(typeof(KeyPage))]
[JsonSerializable(typeof(ValueAnswer))]
[JsonSerializable(typeof(ChangeMessage))]
[JsonSerializable(typeof(LockPage))]
[JsonSerializable(typeof(ApplicationPage))]
[JsonSerializable(typeof(FoundApplications))]
[JsonSerializable(typeof(StatusRequest))]
[JsonSerializable(typeof(StatusPage))]
[JsonSerializable(typeof(GrainsRequest))]
[JsonSerializable(typeof(GrainPage))]
[JsonSerializable(typeof(StatesRequest))]
[JsonSerializable(typeof(StatePage))]
[JsonSerializable(typeof(StateRequest))]
[JsonSerializable(typeof(StateAnswer))]
[JsonSerializable(typeof(IndexesRequest))]
[JsonSerializable(typeof(IndexPage))]
[JsonSerializable(typeof(StreamsRequest))]
[JsonSerializable(typeof(StreamPage))]
[JsonSerializable(typeof(SubscriptionPage))]
[JsonSerializable(typeof(ParkedPage))]
[JsonSerializable(typeof(ServicePage))]
[JsonSerializable(typeof(InstancePage))]
[JsonSerializable(typeof(DoctorAnswer))]
internal sealed partial class DataJson : JsonSerializerContext
{
    public static Task AnswerAsync<T>(HttpContext context, T answer, JsonTypeInfo<T> type)
    {
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsJsonAsync(answer, type, null, context.RequestAborted);
    }
}

/// <summary>Bytes from an earlier answer, or text that somebody has typed.</summary>
internal sealed record GivenBytes(byte[]? Base64, string? Text)
{
    /// <exception cref="DataProblemException">They are longer than a key.</exception>
    public static byte[] ToKey(GivenBytes? given) =>
        (given?.Base64 ?? Encoding.UTF8.GetBytes(given?.Text ?? "")) is { Length: <= KeyLimits.MaxKeyBytes } bytes ? bytes
        : throw DataProblemException.Invalid($"a key has at most {KeyLimits.MaxKeyBytes} bytes");
}

internal interface IReadRequest
{
    /// <summary>True if one replica's own state is enough.</summary>
    bool Local { get; }
}

internal sealed record DataRequest(
    string? Keyspace, GivenBytes? Prefix, GivenBytes? Key, byte[]? After, int? Limit, bool Folders, bool Local) : IReadRequest;

internal sealed record LocksRequest(string? Keyspace, string? Prefix, byte[]? After, bool Local) : IReadRequest;

internal sealed record ServicesRequest(string? Service, byte[]? After, bool Local) : IReadRequest;

internal sealed record Visitor(string? User, IReadOnlyList<string> Screens, string? DataRefusal, string Datacenter);

internal sealed record ReadableKeyspaces(IReadOnlyList<ReadableKeyspace> Keyspaces);

internal sealed record ReadableKeyspace(string Name, bool CanList, int ShardCount, IReadOnlyList<string> Prefixes);

internal sealed record KeyPage(IReadOnlyList<KeyRow> Rows, byte[]? Next, bool PossiblyOld);

/// <summary>A key, or without an entry a folder.</summary>
internal sealed record KeyRow(ShownBytes Key, ShownEntry? Entry);

internal sealed record ShownEntry(
    ShownBytes Value, int Size, bool IsCut, string Revision, string CreateRevision, string Version, bool Expires)
{
    /// <summary>How much of each value a list shows.</summary>
    public const int PreviewBytes = 120;

    /// <summary>How much of one value the page shows. A download has all.</summary>
    public const int ValueBytes = 64 * 1024;

    public static ShownEntry Of(KeyValueEntry entry, int maxBytes) => new(
        ShownBytes.OfBeginning(entry.Value.Span, maxBytes), entry.Value.Length, entry.Value.Length > maxBytes,
        $"{entry.ModifyRevision.Value}", $"{entry.CreateRevision.Value}", $"{entry.Version}", !entry.Lease.IsNone);
}

internal sealed record ValueAnswer(ShownBytes Key, ShownEntry? Entry, long? TtlMs, string Shard, bool PossiblyOld);

internal sealed record ChangeMessage(IReadOnlyList<ShownChange> Changes, long Skipped, DataProblem? End);

internal sealed record ShownChange(ShownBytes Key, ShownEntry? Entry, string Revision, long At);

internal sealed record LockPage(IReadOnlyList<ShownLock> Locks, byte[]? Next, bool PossiblyOld);

internal sealed record ShownLock(string Name, int? Place, string Holder, string Token, long? TtlMs, ShownBytes Key);

internal sealed record ServicePage(IReadOnlyList<ShownService> Services, byte[]? Next, string? Absence, string? Command, bool PossiblyOld);

internal sealed record ShownService(string Name, IReadOnlyList<string> Tags, IReadOnlyList<ServiceHealth> Datacenters);

internal sealed record ServiceHealth(string Name, int Passing, int Warning, int Critical);

internal sealed record InstancePage(IReadOnlyList<ShownInstance> Instances, byte[]? Next, bool PossiblyOld);

internal sealed record ShownInstance(
    string Id, string Datacenter, string Node, string Address, int Port, IReadOnlyList<string> Tags, string Status,
    IReadOnlyList<ShownCheck> Checks);

internal sealed record ShownCheck(string Name, string Status, string Output);

internal sealed record DoctorAnswer(
    long? At, IReadOnlyList<ShownFinding> Findings, IReadOnlyList<MissedCheck> Unchecked, string Command = "multidc doctor",
    int Omitted = 0);

internal sealed record ShownFinding(string Severity, string Check, string Text, string Remedy);

internal sealed record MissedCheck(string Check, string Reason);
