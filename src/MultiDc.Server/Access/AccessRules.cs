using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Access;

/// <summary>What a caller needs for one method of a grain.</summary>
/// <param name="Right">The right. Null: nothing, or that he has logged in.</param>
/// <param name="NeedsLogin">False if everybody may call it.</param>
/// <param name="KeyspaceOf">The keyspace for which he needs the right. Null: all keyspaces.</param>
/// <param name="Describe">What the call changes, for the audit. Null: nothing.</param>
internal sealed record AccessRule(
    AccessRight? Right, bool NeedsLogin, Func<IInvokable, string>? KeyspaceOf = null, Func<IInvokable, string>? Describe = null)
{
    /// <summary>Everybody may call it.</summary>
    public static AccessRule Open { get; } = new(null, false);

    /// <summary>Every user may call it.</summary>
    public static AccessRule Login { get; } = new(null, true);

    /// <summary>True if a user who has logged in with a silo's certificate needs no right.</summary>
    public bool AdmitsSiloCertificates { get; init; }

    /// <summary>True for a call that needs only <see cref="AccessRight.Write"/> on the keyspace.</summary>
    public Func<IInvokable, bool>? AdmitsWriters { get; init; }
}

/// <summary>
/// The rules for all methods that clients can call, except those of replicas (<see cref="ReplicaAccess"/>). A method without a rule is
/// refused, so a new one needs a line here.
/// </summary>
internal static class AccessRules
{
    private static readonly FrozenDictionary<MethodInfo, AccessRule> Rules = new Dictionary<MethodInfo, AccessRule>
    {
        [Method<IPingGrain>(nameof(IPingGrain.PingAsync))] = AccessRule.Open,
        [Method<ISystemGrain>(nameof(ISystemGrain.DescribeAsync))] = AccessRule.Open,

        // Clients need the names of keyspaces and datacenters to find out who can tell them why they are refused.
        [Method<IRingGrain>(nameof(IRingGrain.GetSnapshotAsync))] = AccessRule.Open,
        [Method<IRingGrain>(nameof(IRingGrain.CreateKeyspaceAsync))] = OnKeyspace("create keyspace"),
        [Method<IRingGrain>(nameof(IRingGrain.DefineKeyspaceAsync))] = OnKeyspace("create keyspace"),
        [Method<IRingGrain>(nameof(IRingGrain.AlterKeyspaceAsync))] = OnKeyspace("alter keyspace") with
        {
            // Whoever may replace all keys may also close the keyspace meanwhile.
            AdmitsWriters = static call => call.GetArgument(1) is KeyspaceChange { IsOnlyOfRestore: true },
        },
        [Method<IRingGrain>(nameof(IRingGrain.DropKeyspaceAsync))] = OnKeyspace("drop keyspace"),
        [Method<IKeyspaceResetGrain>(nameof(IKeyspaceResetGrain.ResetKeyspaceAsync))] = OnKeyspace("reset keyspace"),
        [Method<IRebuildGrain>(nameof(IRebuildGrain.BeginRebuildAsync))] = OnKeyspace("rebuild keyspace"),
        [Method<IRebuildGrain>(nameof(IRebuildGrain.GetRebuildAsync))] = AccessRule.Login,

        [Method<ISplitGrain>(nameof(ISplitGrain.PlanSplitAsync))] = OnKeyspace("plan a split of keyspace"),
        [Method<ISplitGrain>(nameof(ISplitGrain.BeginSplitAsync))] = OnKeyspace("split keyspace"),
        [Method<ISplitGrain>(nameof(ISplitGrain.CancelSplitAsync))] = OnKeyspace("cancel the split of keyspace"),
        [Method<ISplitGrain>(nameof(ISplitGrain.GetSplitAsync))] = AccessRule.Login,
        [Method<IBackupIdentityGrain>(nameof(IBackupIdentityGrain.ReadBackupIdentityAsync))] = AccessRule.Login,
        [Method<IUsageGrain>(nameof(IUsageGrain.GetUsageAsync))] = AccessRule.Login,
        [Method<IOperatorGrain>(nameof(IOperatorGrain.GetBalanceAsync))] = AccessRule.Login,
        [Method<IOperatorGrain>(nameof(IOperatorGrain.GetReplicaChangeAsync))] = AccessRule.Login,
        [Method<IOperatorGrain>(nameof(IOperatorGrain.AlterReplicasAsync))] = OnKeyspace("change the replicas of keyspace"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.DropKeyspaceAsync))] = OnKeyspace("drop keyspace"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.RestoreKeyspaceAsync))] = OnKeyspace("restore keyspace"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.EraseKeyspaceAsync))] = OnKeyspace("erase dropped keyspace"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.AlterAllReplicasAsync))] = OnSystem("change the replicas of all keyspaces"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.ForgetSiloAsync))] = OnSystem("forget silo"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.MoveReplicaAsync))] = OnSystem("move replica"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.DrainSiloAsync))] = OnSystem("drain silo"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.AlterBalanceAsync))] = OnSystem("change the balance of datacenter"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.AddDatacenterAsync))] = OnSystem("add datacenter"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.RemoveDatacenterAsync))] = OnSystem("remove datacenter"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.ReplaceDatacenterAsync))] = OnSystem("replace datacenter"),
        [Method<IOperatorGrain>(nameof(IOperatorGrain.RemoveSiloAsync))] = OnSystem("remove silo"),

        // The Helm chart has no administrator's certificate, and a system without data has no roles.
        [Method<IOperatorGrain>(nameof(IOperatorGrain.AllowBootstrapAsync))] =
            OnSystem("bootstrap datacenter") with { AdmitsSiloCertificates = true },

        [Method<IAccessGrain>(nameof(IAccessGrain.BeginLoginAsync))] = AccessRule.Open,
        [Method<IAccessGrain>(nameof(IAccessGrain.LoginAsync))] = AccessRule.Open,
        [Method<IAccessGrain>(nameof(IAccessGrain.DescribeCallerAsync))] = AccessRule.Open,
        [Method<ITokenGrain>(nameof(ITokenGrain.IdentifyAsync))] = AccessRule.Login,

        // Each replica checks its part of a bundle. Only who has sent it knows the name of its rest.
        [Method<IBundleGrain>(nameof(IBundleGrain.SendAsync))] = AccessRule.Open,
        [Method<IBundleGrain>(nameof(IBundleGrain.CollectAsync))] = AccessRule.Open,

        // The grain itself checks these, whatever the mode is.
        [Method<IAccessGrain>(nameof(IAccessGrain.GetRolesAsync))] = AccessRule.Open,
        [Method<IAccessGrain>(nameof(IAccessGrain.GrantAsync))] = AccessRule.Open,
        [Method<IAccessGrain>(nameof(IAccessGrain.RevokeAsync))] = AccessRule.Open,
        [Method<ITokenGrain>(nameof(ITokenGrain.CreateTokenAsync))] = AccessRule.Open,
        [Method<ITokenGrain>(nameof(ITokenGrain.RevokeTokenAsync))] = AccessRule.Open,
        [Method<ITokenGrain>(nameof(ITokenGrain.GetTokensAsync))] = AccessRule.Open,
        [Method<IRegisterGrain>(nameof(IRegisterGrain.ReadAsync))] = AccessRule.Open,
        [Method<IRegisterGrain>(nameof(IRegisterGrain.WriteAsync))] = AccessRule.Open,
        [Method<IRegisterGrain>(nameof(IRegisterGrain.ListKeysAsync))] = AccessRule.Open,
    }.ToFrozenDictionary();

    /// <summary>The rule for a method. Null if there is none, so that nobody but silos may call it.</summary>
    public static AccessRule? Find(MethodInfo method) => Rules.GetValueOrDefault(method);

    private static MethodInfo Method<TGrain>(string name) => typeof(TGrain).GetMethod(name)!;

    // The arguments are names, addresses and numbers.
    private static AccessRule OnSystem(string change) => new(AccessRight.Admin, true, null, call =>
        $"{change} {string.Join(' ', Enumerable.Range(0, call.GetArgumentCount()).Select(i => Describe(call.GetArgument(i))))}".TrimEnd());

    private static AccessRule OnKeyspace(string change) =>
        new(AccessRight.Admin, true, KeyspaceOf, call => $"{change} {KeyspaceOf(call)}");

    // The first argument names it. The shards of a keyspace that was dropped and created again have another name.
    private static string KeyspaceOf(IInvokable call) => call.GetArgument(0) switch
    {
        KeyspaceDescriptor { Name: { } name } => name,
        string name => Names.KeyspaceOf(name),
        _ => "",
    };

    private static string? Describe(object? argument) =>
        argument is ImmutableArray<string> several ? string.Join(',', several.IsDefault ? [] : several) : argument?.ToString();
}
