using System.Text.Json.Serialization;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>What the page gets.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ShardPage))]
[JsonSerializable(typeof(KeyQuestion))]
[JsonSerializable(typeof(KeyPlace))]
[JsonSerializable(typeof(KeyspacePage))]
[JsonSerializable(typeof(RingPage))]
[JsonSerializable(typeof(SiloPage))]
[JsonSerializable(typeof(HistoryPage))]
[JsonSerializable(typeof(IncidentPage))]
internal sealed partial class ConsoleJson : JsonSerializerContext;

/// <summary>Some of the shards.</summary>
/// <param name="Shards">The shards. Those that do not survive the loss of a datacenter come first.</param>
/// <param name="Total">The number of all that were asked for.</param>
internal sealed record ShardPage(IReadOnlyList<ShardOverview> Shards, int Total);

/// <summary>Asks where a key lives.</summary>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Key">The key, as text.</param>
internal sealed record KeyQuestion(string? Keyspace, string? Key);

/// <summary>Where a key lives.</summary>
/// <param name="Shard">Its shard. Null if there is none.</param>
/// <param name="Problem">Why there is none.</param>
internal sealed record KeyPlace(ShardOverview? Shard, string? Problem);
