namespace MultiDc.Web.Console.Data;

/// <summary>Reads what the Applications screen shows. Only <c>multidc run</c> has one: this package does not know the records.</summary>
internal interface IApplicationInspector
{
    Task<FoundApplications> FindAsync(DataReader reader, CancellationToken cancellationToken);

    Task<StatusPage> DescribeAsync(DataReader reader, StatusRequest request, CancellationToken cancellationToken);

    Task<GrainPage> LocateAsync(DataReader reader, GrainsRequest request, CancellationToken cancellationToken);

    Task<StatePage> ListStatesAsync(DataReader reader, StatesRequest request, CancellationToken cancellationToken);

    Task<GrainStates> ReadStateAsync(DataReader reader, StateRequest request, CancellationToken cancellationToken);

    Task<IndexPage> ListIndexesAsync(DataReader reader, IndexesRequest request, CancellationToken cancellationToken);
}

// The page's api/applications.ts describes each field.
internal sealed record FoundApplications(IReadOnlyList<ApplicationAddress> Applications, IReadOnlyList<string> Unsearched, bool CanShow);

internal sealed record ApplicationAddress(string? Name, string? Keyspace, IReadOnlyList<string?>? MembershipKeyspaces, int Shards = 0);

internal sealed record StatusRequest(IReadOnlyList<ApplicationAddress?>? Applications, bool Local) : IReadRequest;

internal sealed record StatusPage(IReadOnlyList<ApplicationStatus> Applications);

internal sealed record ApplicationStatus(
    string Name, string Keyspace, string? Mode, bool HasStreams, IReadOnlyList<PlacedCluster> Clusters,
    IReadOnlyList<ApplicationWarning> Warnings);

internal sealed record PlacedCluster(string Name, string? Datacenter, string State, int Silos, long Grains);

internal sealed record ApplicationWarning(string Text, string? Remedy);

internal sealed record GrainsRequest(string? Keyspace, string? Application, string? Grain, bool Local) : IReadRequest;

internal sealed record GrainPage(IReadOnlyList<LocatedGrain> Grains, bool HasMore);

internal sealed record LocatedGrain(string Id, GrainOwner? Owner, long Writes, string Tag, string? IdIfInteger);

internal sealed record GrainOwner(string Cluster, string? Datacenter, string Silo);

internal sealed record StatesRequest(string? Keyspace, string? Application, string? Type, string? After, bool Local) : IReadRequest;

internal sealed record StatePage(IReadOnlyList<StoredGrainRow> Grains, string? Next);

internal sealed record StoredGrainRow(ShownBytes Id, bool IsShortened, IReadOnlyList<ShownBytes> States, string Tag, string? IdIfInteger);

internal sealed record StateRequest(string? Keyspace, string? Application, string? Tag, GivenBytes? State, bool Local) : IReadRequest;

/// <summary>The names of a grain's states, and the one that was asked for. That is null if it is not stored.</summary>
internal sealed record GrainStates(IReadOnlyList<ShownBytes> Names, GrainState? State);

/// <summary>A state without the headers of its stored format. The entry is that of its key.</summary>
internal sealed record GrainState(ShownBytes Name, string Format, ReadOnlyMemory<byte> Content, KeyValueEntry Entry);

internal sealed record StateAnswer(IReadOnlyList<ShownBytes> Names, ShownState? State);

internal sealed record ShownState(ShownBytes Name, string Format, ShownBytes Key, ShownEntry Entry)
{
    public static ShownState Of(GrainState state) => new(
        state.Name, state.Format, ShownBytes.Of(state.Entry.Key.Span),
        ShownEntry.Of(state.Entry with { Value = state.Content }, ShownEntry.ValueBytes));
}

internal sealed record IndexesRequest(string? Keyspace, string? Application, bool Local) : IReadRequest;

internal sealed record IndexPage(IReadOnlyList<IndexRow> Indexes, int CountLimit);

internal sealed record IndexRow(
    string Id, string State, int Shards, int CompleteShards, long StatesDone, long Entries, long Marks, string? Silo, string? Problem);
