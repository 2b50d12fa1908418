using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Tests.Commands;

/// <summary>Datacenters that answer operators as a test tells them to, and remember what they were asked.</summary>
internal sealed class FakeOperators : IDatacenterLinks
{
    /// <summary>The answer of each datacenter. Null: Orleans does not know the grain there yet.</summary>
    public Dictionary<DatacenterId, Func<object>?> Answers { get; } = [];

    /// <summary>Datacenters whose balance cannot be read, whichever datacenter forwards the request.</summary>
    public HashSet<DatacenterId> Broken { get; } = [];

    public List<string> Asked { get; } = [];

    /// <summary>Datacenters that get every question, and never answer.</summary>
    public HashSet<DatacenterId> Silent { get; } = [];

    /// <summary>What each datacenter says of the system.</summary>
    public Dictionary<DatacenterId, SystemDescription> Systems { get; } = [];

    /// <summary>What the silos of each datacenter tell about themselves.</summary>
    public Dictionary<DatacenterId, SiloUsage[]> Usages { get; } = [];

    /// <summary>Answers that take precedence for questions with their type of reply.</summary>
    public List<object> Replies { get; } = [];

    public DatacenterId Local => Datacenters[0];

    public IReadOnlyList<DatacenterId> Datacenters => [.. Answers.Keys];

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = new Link(this, datacenter);
        return true;
    }

    private sealed class Link(FakeOperators all, DatacenterId datacenter)
        : IDatacenterLink, IOperatorGrain, IAccessGrain, ITokenGrain, IUsageGrain, IRebuildGrain, IRingGrain
    {
        public DatacenterId Datacenter => datacenter;

        public SystemDescription? System => all.Systems.GetValueOrDefault(datacenter);

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            grain = all.Answers[datacenter] is null ? throw new ArgumentException($"no grain {typeof(TGrain)}") : (TGrain)(object)this;
            return true;
        }

        public Task<ImmutableArray<SiloUsage>> GetUsageAsync() => Task.FromResult<ImmutableArray<SiloUsage>>([.. all.Usages[Datacenter]]);

        public Task<OperatorReply> AllowBootstrapAsync(DatacenterId datacenter) => AnswerAsync<OperatorReply>($"bootstrap {datacenter}");

        public Task<ForgetSiloReply> ForgetSiloAsync(DatacenterId datacenter, string silo) =>
            AnswerAsync<ForgetSiloReply>($"forget {datacenter}/{silo}");

        public Task<ForgetSiloReply> RemoveSiloAsync(DatacenterId datacenter, string silo) =>
            AnswerAsync<ForgetSiloReply>($"remove {datacenter}/{silo}");

        public Task<OperatorReply> MoveReplicaAsync(string replica, string silo) => AnswerAsync<OperatorReply>($"move {replica} to {silo}");

        public Task<OperatorReply> DrainSiloAsync(DatacenterId datacenter, string silo, bool isLeaving) =>
            AnswerAsync<OperatorReply>($"{(isLeaving ? "drain" : "keep")} {datacenter}/{silo}");

        public Task<BalanceReport> GetBalanceAsync(DatacenterId datacenter) => all.Broken.Contains(datacenter)
            ? throw new InvalidOperationException($"{datacenter} is broken")
            : AnswerAsync<BalanceReport>($"balance {datacenter}");

        public Task<OperatorReply> AlterBalanceAsync(DatacenterId datacenter, BalanceChange change) =>
            AnswerAsync<OperatorReply>(string.Join(' ', new object?[]
            {
                "balance", datacenter, change.IsOn == true ? "on" : "off", change.MovesAtOnce, change.BytesPerSecond,
            }.Where(static word => word is not null)));

        public Task<OperatorReply> AlterAllReplicasAsync(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
            AlterReplicasAsync("all", datacenters, replicas);

        public Task<OperatorReply> AlterReplicasAsync(
            string keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) =>
            AnswerAsync<OperatorReply>(
                $"{keyspace}: {string.Join(",", datacenters.Zip(replicas, (at, count) => $"{at}={count}"))}");

        public Task<RebuildReport> BeginRebuildAsync(string keyspace, ImmutableArray<DatacenterId> datacenters) =>
            AnswerAsync<RebuildReport>($"rebuild {keyspace} in {string.Join(',', datacenters)}");

        public Task<RebuildReport> GetRebuildAsync(string keyspace, ulong generation) =>
            AnswerAsync<RebuildReport>($"how far is {keyspace} {generation}");

        public Task<ReplicaChangeReport> GetReplicaChangeAsync(string keyspace) => AnswerAsync<ReplicaChangeReport>($"show {keyspace}");

        public Task<OperatorReply> AddDatacenterAsync(
            string name, ImmutableArray<string> gateways, string? orleansClusterId, string? orleansServiceId) =>
            AnswerAsync<OperatorReply>($"add {name} at {string.Join(' ', gateways)} ({orleansClusterId}, {orleansServiceId})");

        public Task<OperatorReply> RemoveDatacenterAsync(string name) => AnswerAsync<OperatorReply>($"remove {name}");

        public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
            AnswerAsync<WriteResult>($"drop {keyspace} {incarnation}".TrimEnd());

        Task<WriteResult> IRingGrain.DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
            AnswerAsync<WriteResult>($"drop for good {keyspace} {incarnation}".TrimEnd());

        public Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan) => throw new NotSupportedException();

        public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace) => throw new NotSupportedException();

        public Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace) => throw new NotSupportedException();

        public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) => throw new NotSupportedException();

        public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop) =>
            AnswerAsync<OperatorReply>($"restore {keyspace} {drop}".TrimEnd());

        public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop) =>
            AnswerAsync<OperatorReply>($"erase {keyspace} {drop}".TrimEnd());

        public Task<LoginChallenge> BeginLoginAsync() => AnswerAsync<LoginChallenge>("begin login");

        public Task<LoginReply> LoginAsync(LoginRequest request) => AnswerAsync<LoginReply>("login");

        public Task<CallerReport> DescribeCallerAsync() => AnswerAsync<CallerReport>("whoami");

        public Task<RoleReport> GetRolesAsync() => AnswerAsync<RoleReport>("roles");

        public Task<OperatorReply> GrantAsync(AccessRole role) =>
            AnswerAsync<OperatorReply>($"grant {role.User} {role.Right} {role.Keyspace} '{role.Prefix}'");

        public Task<OperatorReply> RevokeAsync(string user, string? keyspace, string? prefix) =>
            AnswerAsync<OperatorReply>($"revoke {user} {keyspace ?? "all"} '{prefix ?? "all"}'");

        public Task<CallerReport> IdentifyAsync(VisitorProof proof) => AnswerAsync<CallerReport>("identify");

        public Task<OperatorReply> CreateTokenAsync(string id, string user, ReadOnlyMemory<byte> tokenHash) =>
            AnswerAsync<OperatorReply>($"create token {id} {user} {Convert.ToHexString(tokenHash.Span)}");

        public Task<OperatorReply> RevokeTokenAsync(string id) => AnswerAsync<OperatorReply>($"revoke token {id}");

        public Task<TokenReport> GetTokensAsync() => AnswerAsync<TokenReport>("tokens");

        public Task<OperatorReply> ReplaceDatacenterAsync(string name, string successor) =>
            AnswerAsync<OperatorReply>($"replace {name} by {successor}");

        private Task<TReply> AnswerAsync<TReply>(string question)
        {
            all.Asked.Add($"{Datacenter}: {question}");
            if (all.Silent.Contains(Datacenter))
            {
                return new TaskCompletionSource<TReply>().Task;
            }

            return Task.FromResult((TReply)(all.Replies.Find(static reply => reply is TReply) ?? all.Answers[Datacenter]!()));
        }
    }
}
