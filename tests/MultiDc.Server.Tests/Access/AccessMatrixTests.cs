using System.Collections.Immutable;
using System.Reflection;
using System.Text;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using Orleans.Runtime;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Access;

/// <summary>
/// Every method that a client can call, by every kind of user, by each way in. The methods come from reflection, so a new one without a
/// line here fails. If it also has no rule in the product, the product refuses it.
/// </summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class AccessMatrixTests(AccessCluster shared, ITestOutputHelper output)
{
    private const string Keyspace = "default";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly DatacenterId Dc1 = new("dc1");

    /// <summary>What a method needs.</summary>
    private enum Need
    {
        Nothing,
        Login,
        ReadKey,
        ReadSome,
        ReadAll,
        WriteKey,
        WriteSome,
        AdminOfKeyspace,
        AdminOfSystem,
    }

    /// <summary>What each method needs, and arguments that do no harm. <c>key</c> is the key that they are about.</summary>
    private static readonly Dictionary<string, (Need Need, Func<byte[], object?[]> Arguments)> Methods = new()
    {
        ["IPingGrain.PingAsync"] = (Need.Nothing, static _ => []),
        ["ISystemGrain.DescribeAsync"] = (Need.Nothing, static _ => []),
        ["IBackupIdentityGrain.ReadBackupIdentityAsync"] = (Need.Login, static _ => []),
        ["IUsageGrain.GetUsageAsync"] = (Need.Login, static _ => []),

        ["IReplicaGrain.GetStatusAsync"] = (Need.Login, static _ => []),
        ["IReplicaGrain.OpenSessionAsync"] = (Need.WriteSome, static _ => [new OpenSessionRequest(Patience)]),
        ["IReplicaGrain.WriteAsync"] = (Need.WriteKey, static key => [WriteOf(key)]),
        ["IReplicaGrain.WriteManyAsync"] = (Need.WriteKey, static key => [new WriteManyRequest([WriteOf(key), WriteOf(key)])]),
        ["IReplicaGrain.ReadAsync"] = (Need.ReadKey, static key => [new ReadRequest(key, Patience)]),
        ["IReplicaGrain.ReadManyAsync"] = (Need.ReadKey, static key => [new ReadManyRequest([new(key, Patience), new(key, Patience)])]),
        ["IReplicaGrain.ReadStaleAsync"] = (Need.ReadKey, static key => [new StaleReadRequest(key, null, Patience)]),
        ["IReplicaGrain.ReadAtLeastAsync"] = (Need.ReadKey, static key => [new ReadAtLeastRequest(key, default, Patience)]),
        ["IReplicaGrain.ReadByFollowerAsync"] = (Need.ReadKey, static key => [new ReadRequest(key, Patience)]),
        ["IReplicaGrain.ScanAsync"] = (Need.ReadKey, static key => [new ScanRequest(key, null, 10, Patience)]),
        ["IReplicaGrain.ReadLeaseAsync"] = (Need.ReadSome, static _ => [new LeaseReadRequest(new(1), Patience)]),
        ["IReplicaGrain.WatchAsync"] = (Need.ReadKey, static key =>
            [new WatchRequest(new(key, true), null, 1024, Patience, TimeSpan.Zero, Patience) { Ticket = [] }]),
        ["IReplicaGrain.TransferLeadershipAsync"] = (Need.AdminOfKeyspace, static _ => [Dc1]),

        ["IBundleGrain.SendAsync"] = (Need.WriteKey, static key => [new Bundle([new($"{Keyspace}/0@{Dc1}", [WriteOf(key)], null)])]),

        ["IRingGrain.GetSnapshotAsync"] = (Need.Nothing, static _ => [default(RingVersion)]),
        ["IRingGrain.CreateKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [new KeyspaceDescriptor(Keyspace, 99, [Dc1])]),
        ["IRingGrain.DefineKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [new KeyspaceDescriptor(Keyspace, 99, [Dc1])]),
        ["IRingGrain.AlterKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, new KeyspaceChange()]),
        ["IRingGrain.DropKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, 12345ul]),
        ["IKeyspaceResetGrain.ResetKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, default(Revision)]),
        ["ISplitGrain.PlanSplitAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, new SplitOrder()]),
        ["ISplitGrain.BeginSplitAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, new SplitOrder()]),
        ["ISplitGrain.CancelSplitAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace]),
        ["ISplitGrain.GetSplitAsync"] = (Need.Login, static _ => [Keyspace]),
        ["IRebuildGrain.BeginRebuildAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, ImmutableArray<DatacenterId>.Empty]),
        ["IRebuildGrain.GetRebuildAsync"] = (Need.Login, static _ => [Keyspace, 12345ul]),

        // The keyspace has no registers. Rights are checked before that.
        ["IRegisterGrain.ReadAsync"] = (Need.ReadKey, static key => [Keyspace, new ReadOnlyMemory<byte>(key), Patience]),
        ["IRegisterGrain.WriteAsync"] = (Need.WriteKey, static key => [Keyspace, new PutOperation(key, key), Patience]),
        ["IRegisterGrain.ListKeysAsync"] = (Need.ReadAll, static _ => [Keyspace, null]),

        ["IOperatorGrain.GetBalanceAsync"] = (Need.Login, static _ => [Dc1]),
        ["IOperatorGrain.GetReplicaChangeAsync"] = (Need.Login, static _ => [Keyspace]),
        ["IOperatorGrain.AlterReplicasAsync"] = (
            Need.AdminOfKeyspace, static _ => [Keyspace, ImmutableArray.Create(Dc1), ImmutableArray<int>.Empty]),
        ["IOperatorGrain.DropKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, 12345ul]),
        ["IOperatorGrain.RestoreKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, 12345ul]),
        ["IOperatorGrain.EraseKeyspaceAsync"] = (Need.AdminOfKeyspace, static _ => [Keyspace, 12345ul]),
        ["IOperatorGrain.AllowBootstrapAsync"] = (Need.AdminOfSystem, static _ => [Dc1]),
        ["IOperatorGrain.ForgetSiloAsync"] = (Need.AdminOfSystem, static _ => [Dc1, "nobody"]),
        ["IOperatorGrain.MoveReplicaAsync"] = (Need.AdminOfSystem, static _ => ["nothing", "nobody"]),
        ["IOperatorGrain.DrainSiloAsync"] = (Need.AdminOfSystem, static _ => [Dc1, "nobody", true]),
        ["IOperatorGrain.AlterBalanceAsync"] = (Need.AdminOfSystem, static _ => [Dc1, new BalanceChange(null, null)]),
        ["IOperatorGrain.AddDatacenterAsync"] = (Need.AdminOfSystem, static _ => ["dc9", ImmutableArray<string>.Empty, null, null]),
        ["IOperatorGrain.RemoveDatacenterAsync"] = (Need.AdminOfSystem, static _ => ["dc9"]),
        ["IOperatorGrain.ReplaceDatacenterAsync"] = (Need.AdminOfSystem, static _ => ["dc9", "dc8"]),
        ["IOperatorGrain.RemoveSiloAsync"] = (Need.AdminOfSystem, static _ => [Dc1, "nobody"]),
        ["IOperatorGrain.AlterAllReplicasAsync"] = (
            Need.AdminOfSystem, static _ => [ImmutableArray.Create(Dc1), ImmutableArray<int>.Empty]),

        ["IAccessGrain.BeginLoginAsync"] = (Need.Nothing, static _ => []),
        ["IAccessGrain.DescribeCallerAsync"] = (Need.Nothing, static _ => []),
        ["IAccessGrain.GetRolesAsync"] = (Need.AdminOfSystem, static _ => []),
        ["IAccessGrain.GrantAsync"] = (Need.AdminOfSystem, static _ => [new AccessRole("", "", "", AccessRight.Read)]),
        ["IAccessGrain.RevokeAsync"] = (Need.AdminOfSystem, static _ => ["nobody", null, null]),

        ["ITokenGrain.IdentifyAsync"] = (Need.Login, static _ => [new VisitorProof(default, default)]),
        ["ITokenGrain.GetTokensAsync"] = (Need.AdminOfSystem, static _ => []),
        ["ITokenGrain.CreateTokenAsync"] = (Need.AdminOfSystem, static _ => ["", "", ReadOnlyMemory<byte>.Empty]),
        ["ITokenGrain.RevokeTokenAsync"] = (Need.AdminOfSystem, static _ => [""]),
    };

    /// <summary>The users, with their roles, and what they may do with the keys <c>eu/1</c> and <c>us/1</c>.</summary>
    private static readonly (string User, AccessRole? Role, Need[] Eu, Need[] Us)[] Users =
    [
        ("", null, [Need.Nothing], [Need.Nothing]),
        ("guest", null, [Need.Nothing, Need.Login], [Need.Nothing, Need.Login]),
        ("elsewhere", new("elsewhere", "other", "", AccessRight.Admin), [Need.Nothing, Need.Login], [Need.Nothing, Need.Login]),
        ("reader", new("reader", Keyspace, "", AccessRight.Read), UpTo(Need.ReadAll), UpTo(Need.ReadAll)),
        ("clerk", new("clerk", Keyspace, "eu/", AccessRight.Read), UpTo(Need.ReadSome), [Need.Nothing, Need.Login, Need.ReadSome]),
        ("writer", new("writer", Keyspace, "", AccessRight.Write), UpTo(Need.WriteSome), UpTo(Need.WriteSome)),
        ("shop", new("shop", Keyspace, "eu/", AccessRight.Write), [.. UpTo(Need.WriteSome).Except([Need.ReadAll])],
            [Need.Nothing, Need.Login, Need.ReadSome, Need.WriteSome]),
        ("chief", new("chief", Keyspace, "", AccessRight.Admin), UpTo(Need.AdminOfKeyspace), UpTo(Need.AdminOfKeyspace)),
        ("operator", new("operator", AccessRole.AllKeyspaces, "", AccessRight.Admin), UpTo(Need.AdminOfSystem), UpTo(Need.AdminOfSystem)),
        ("root", null, UpTo(Need.AdminOfSystem), UpTo(Need.AdminOfSystem)),
    ];

    [Fact]
    public async Task Every_method_serves_those_who_have_the_right_and_nobody_else()
    {
        var cluster = shared.Cluster;
        await AccessCluster.GrantAsync(cluster, [.. Users.Select(static user => user.Role).OfType<AccessRole>()]);

        var wrong = new List<string>();
        foreach (var (door, method) in Doors())
        {
            var (need, arguments) = Methods.GetValueOrDefault($"{method.DeclaringType!.Name}.{method.Name}");
            Assert.True(arguments is not null, $"{door.Name}.{method.Name} is new: say what it needs, in Methods here and in AccessRules");
            foreach (var (user, _, eu, us) in Users)
            {
                foreach (var (key, may) in new[] { ("eu/1", eu), ("us/1", us) })
                {
                    var refusal = await CallAsync(door, method, arguments(Encoding.UTF8.GetBytes(key)), user);
                    if (refusal is null != may.Contains(need))
                    {
                        wrong.Add($"violation: {door.Name}.{method.Name} with {key} by '{user}': {refusal ?? "served"}");
                    }
                }
            }
        }

        wrong.ForEach(output.WriteLine);
        Assert.Empty(wrong);
    }

    /// <summary>Every way in: all grain interfaces of clients. The relay is one to the same methods.</summary>
    private static IEnumerable<(Type Door, MethodInfo Method)> Doors() =>
        from door in typeof(IReplicaGrain).Assembly.GetTypes()
        where door.IsInterface && typeof(IAddressable).IsAssignableFrom(door)
        from method in door.GetInterfaces().Where(static one => one == typeof(IReplicaGrain)).Append(door)
            .SelectMany(static one => one.GetMethods())

        // Its ticket is the certificate.
        where method.Name != nameof(IAccessGrain.LoginAsync)

        // Its ticket is the secret in its argument.
        where method.Name != nameof(IBundleGrain.CollectAsync)
        select (door, method);

    // Returns why the call was refused. Null if it was served.
    private async Task<string?> CallAsync(Type door, MethodInfo method, object?[] arguments, string user)
    {
        var key = method.DeclaringType == typeof(IReplicaGrain) ? new ReplicaAddress(new(Keyspace, 0), Dc1).ToString() : Dc1.Value;
        var grain = shared.Cluster.Grains.GetGrain(door, key);
        var ticket = user.Length == 0 ? null : shared.Office.Issue(TicketHolder.User, user);
        RequestContext.Clear();
        if (ticket is not null)
        {
            if (arguments is [ITicketedRequest request])
            {
                request.GetType().GetProperty(nameof(ITicketedRequest.Ticket))!.SetValue(request, ticket);
            }
            else
            {
                RequestContext.Set(IAccessGrain.TicketKey, ticket);
            }
        }

        try
        {
            var task = (Task)method.Invoke(grain, arguments)!;
            await task;
            return RefusalOf(task.GetType().GetProperty("Result")?.GetValue(task));
        }
        catch (UnauthorizedAccessException exception)
        {
            return exception.Message;
        }
    }

    private static string? RefusalOf(object? result) => result switch
    {
        Rejected { Reason: RejectionReason.AccessDenied or RejectionReason.LoginRequired } refusal => refusal.Detail,
        ReadRejected { Reason: RejectionReason.AccessDenied or RejectionReason.LoginRequired } refusal => refusal.Detail,
        ReplicaStatus { State: ReplicaStatus.Denied } status => status.Detail,
        OpenSessionReply reply => RefusalOf(reply.Outcome),
        WriteManyReply reply => RefusalOf(reply.Results[^1]),
        ReadManyReply reply => RefusalOf(reply.Results[^1]),
        BundleReply reply => RefusalOf(reply.Answers[0].Writes![0]),
        ScanReply reply => RefusalOf(reply.Rejection),
        LeaseReply reply => RefusalOf(reply.Rejection),
        WatchReply reply => RefusalOf(reply.Rejection),
        OperatorReply reply => RefusalOf(reply.Failure),
        ForgetSiloReply reply => RefusalOf(reply.Failure),
        BalanceReport report => RefusalOf(report.Failure),
        ReplicaChangeReport report => RefusalOf(report.Failure),
        RebuildReport report => RefusalOf(report.Failure),
        SplitReport report => RefusalOf(report.Failure),
        RoleReport report => RefusalOf(report.Failure),
        TokenReport report => RefusalOf(report.Failure),
        _ => null,
    };

    private static Need[] UpTo(Need last) => [.. Enum.GetValues<Need>().Where(need => need <= last)];

    // There is no such session, so it writes nothing.
    private static WriteRequest WriteOf(byte[] key) => new(new(ulong.MaxValue), new(1), new PutOperation(key, key), Patience);
}
