using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Times and texts as public methods take them: all methods that there are, so that a new one is asked as well.</summary>
public sealed class ArgumentTests : IDisposable
{
    private const string HalfAnEmoji = "k\ud83d";
    private static readonly TimeSpan Negative = TimeSpan.FromSeconds(-5);
    private static readonly RingSnapshot TheRing = RingSnapshot.Empty.WithKeyspace(new("orders", 1, [A, B, C]));
    private readonly FakeDatacenters world = new()
    {
        Ring = static _ => Task.FromResult<RingSnapshot?>(TheRing),
        Watch = static (_, _, request) => Task.FromResult<WatchReply>(new([], new((request.After?.Value ?? 0) + 1), null, null)),

        // Locks give up for good.
        Write = static (_, _) => Task.FromResult<WriteResult>(new Rejected(RejectionReason.InvalidArgument, "no")),
    };

    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private readonly MultiDcLocks locks;

    public ArgumentTests()
    {
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
        locks = new(client, time, static () => 0.5);
    }

    /// <summary>Every public method of the client's assemblies with a time among its parameters.</summary>
    public static TheoryData<string, string> Times =>
        MethodsWith(static parameter => (Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType) == typeof(
        TimeSpan));

    /// <summary>Every public method of the client with text among its parameters that becomes bytes.</summary>
    public static TheoryData<string, string> Texts => MethodsWith(static parameter =>
        parameter.ParameterType == typeof(string) && parameter.Name is not ("keyspace" or "connectionString" or "connectionName")
            && parameter.Member.DeclaringType != typeof(MultiDcHostApplicationBuilderExtensions)
            && parameter.Member.DeclaringType != typeof(MultiDcClientKeyspaceExtensions)
            && parameter.Member.DeclaringType != typeof(MultiDcResults)
            && parameter.Member.DeclaringType!.Namespace!.StartsWith("MultiDc.Client", StringComparison.Ordinal)
            && parameter.Member.DeclaringType != typeof(MultiDcHealthChecksBuilderExtensions));

    public void Dispose()
    {
        locks.Dispose();
        router.Dispose();
    }

    [Theory]
    [MemberData(nameof(Times))]
    public async Task A_negative_time_is_refused_by_name_and_an_infinite_one_too_where_it_makes_no_sense(string method, string parameter)
    {
        Assert.Equal(parameter, Assert.IsType<ArgumentOutOfRangeException>(await CallAsync(method, parameter, Negative)).ParamName);
        if (await CallAsync(method, parameter, Timeout.InfiniteTimeSpan) is ArgumentException refusal)
        {
            Assert.Equal((parameter, true), (refusal.ParamName, parameter is "ttl" or "timeToLive" or "maxStaleness"));
        }
    }

    [Theory]
    [MemberData(nameof(Texts))]
    public async Task Text_that_is_no_Unicode_is_refused_by_name(string method, string parameter)
    {
        var refusal = Assert.IsType<ArgumentException>(await CallAsync(method, parameter, HalfAnEmoji));
        Assert.Equal(parameter, refusal.ParamName);
        Assert.Contains("half of a character (U+D83D) at position 1", refusal.Message);
    }

    [Fact]
    public async Task A_guard_and_a_keyspace_whose_names_are_no_Unicode_are_refused_and_whole_emoji_are_not()
    {
        var refused = Assert.IsType<Rejected>(await client.PutAsync("orders", "k", "v", new Guard(HalfAnEmoji, 1)));
        Assert.Contains("the guard's name: the text is not valid Unicode", refused.Detail);
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(await client.PutAsync(HalfAnEmoji, "k", "v")).Reason);
        Assert.Null(new Guard("k\ud83d\ude00", 1).DescribeProblem());
        Assert.Equal("k\ud83d\ude00"u8.ToArray(), UnicodeText.ToBytes("k\ud83d\ude00"));
        Assert.All((string[])["\ude00k", "\ude00\ud83d", "\ud83d\ud83d\ude00"],
            static text => Assert.Contains("at position 0", UnicodeText.DescribeProblem(text)!));
    }

    [Fact]
    public async Task An_infinite_wait_lasts_as_long_as_it_takes()
    {
        var until = time.GetUtcNow() + TimeSpan.FromSeconds(40);
        world.Read = (_, _) => Task.FromResult<ReadResult>(
            time.GetUtcNow() < until ? new ReadRejected(RejectionReason.NotReady, "not yet") : new ReadServed(null));
        Assert.IsType<ReadRejected>((await time.DriveAsync(() => client.GetAsync("orders", "k", TimeSpan.FromSeconds(15)))).Result);
        var (read, took) = await time.DriveAsync(() => client.GetAsync("orders", "k", Timeout.InfiniteTimeSpan), TimeSpan.FromMinutes(1));
        Assert.IsType<ReadServed>(read);
        Assert.InRange(took, TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(30));
        Assert.IsType<ReadServed>(await client.GetAsync("orders", "k", TimeSpan.MaxValue));
    }

    [Theory]
    [InlineData(typeof(MultiDcClientOptions), "")]
    [InlineData(typeof(ShardRouterOptions), nameof(MultiDcClientOptions.Router))]
    [InlineData(typeof(WatchSettings), nameof(MultiDcClientOptions.Watch))]
    [InlineData(typeof(Routing.Links.LinkOptions), nameof(MultiDcClientOptions.Links))]
    public void Options_with_a_negative_time_are_refused_by_name(Type type, string section)
    {
        foreach (var property in type.GetProperties().Where(static property => property.PropertyType == typeof(TimeSpan)))
        {
            foreach (var wrong in (TimeSpan[])[Negative, Timeout.InfiniteTimeSpan])
            {
                if (wrong == Timeout.InfiniteTimeSpan
                    && property.Name is nameof(MultiDcClientOptions.DefaultTimeout) or nameof(MultiDcClientOptions.RingRefreshPeriod))
                {
                    continue;
                }

                var options = new MultiDcClientOptions { Datacenter = "a", ClusterId = "test" };
                options.Datacenters.Add(new() { Name = "a" });
                MultiDcClientServices.Require(options, [], []);
                property.SetValue(section.Length == 0 ? options : typeof(MultiDcClientOptions).GetProperty(section)!.GetValue(options),
                    wrong);
                Assert.Contains(property.Name, Assert.Throws<OptionsValidationException>(
                    () => MultiDcClientServices.Require(options, [], [])).Message);
            }
        }
    }

    private static TheoryData<string, string> MethodsWith(Func<ParameterInfo, bool> isMeant)
    {
        var found = new TheoryData<string, string>();
        foreach (var method in Methods())
        {
            foreach (var parameter in method.GetParameters().Where(isMeant))
            {
                found.Add(NameOf(method), parameter.Name!);
            }
        }

        return found;
    }

    private static string NameOf(MethodInfo method) => $"{method.DeclaringType!.Name}: {method}";

    // Grains run in silos, which take a negative time for none.
    private static IEnumerable<MethodInfo> Methods() =>
        from type in typeof(IMultiDcClient).Assembly.GetExportedTypes().Append(typeof(ShardRouter))
        where !type.Name.StartsWith("Codec_", StringComparison.Ordinal) && !type.Name.StartsWith("Copier_", StringComparison.Ordinal)
            && type.Namespace?.StartsWith("OrleansCodeGen", StringComparison.Ordinal) != true && !type.IsAssignableTo(typeof(IGrain))
        from method in type.GetMethods(BindingFlags.Public | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly)
        where !method.IsSpecialName
        select method is { IsGenericMethodDefinition: true, Name: var name }
            && (name.Contains("Value", StringComparison.Ordinal) || name is nameof(MultiDcKeyspace.UpdateAsync)
                or nameof(MultiDcClientTransactionExtensions.TransactAsync))
            ? method.MakeGenericMethod(typeof(int)) : method;

    // What it throws, or null.
    private async Task<Exception?> CallAsync(string name, string parameter, object value)
    {
        DrivenTime.Begin();
        var method = Methods().Single(method => NameOf(method) == name);
        object? target = method.IsStatic ? null : method.DeclaringType switch
        {
            var type when type == typeof(IMultiDcClient) => client,
            var type when type == typeof(DelegatingMultiDcClient) => new DelegatingClientTests.Wrapper(client),
            var type when type == typeof(MultiDcLocks) => locks,
            var type when type == typeof(ShardRouter) => router,
            var type when type == typeof(MultiDcKeyspace) => client.Keyspace("orders"),
            var type when type == typeof(LeaderElection) => locks.Election("orders", "name", TimeSpan.FromSeconds(10)),
            var type when type == typeof(DistributedLock) || type == typeof(IHeldLock) => NewLock(),
            var type when type == typeof(IMultiDcLocks) => locks.WithoutGuards(new() { Keyspace = "orders" }),
            var type when type == typeof(Leadership) => new Leadership("candidate", NewLock()),
            var type when type == typeof(MultiDcTransaction) => new MultiDcTransaction(
                new(((IHasShardAccess)client).Shards, TheRing.Keyspaces.Single(), new(time, TimeSpan.FromSeconds(10)), default),
                client.ValueSerializer),
            var type => throw new InvalidOperationException($"say here how a {type} is made"),
        };
        try
        {
            switch (method.Invoke(target, [.. method.GetParameters().Select(p => p.Name == parameter ? value : ArgumentFor(p))]))
            {
                case Task task:
                    await time.DriveAsync(() => FinishedAsync(task));
                    break;
                case IAsyncEnumerable<object> stream:
                    await using (var items = stream.GetAsyncEnumerator())
                    {
                        await time.DriveAsync(() => items.MoveNextAsync().AsTask());
                    }

                    break;
            }

            return null;
        }
        catch (TargetInvocationException exception)
        {
            return exception.InnerException;
        }
        catch (Exception exception)
        {
            return exception;
        }

        static async Task<bool> FinishedAsync(Task task)
        {
            await task;
            return true;
        }
    }

    // It has the tag of the text that arguments have.
    private DistributedLock NewLock() => new(
        new(client, "orders", "group", new(MultiDcLocks.KeyOf("text"), "owner", new(1)), new(1), TimeSpan.FromSeconds(10))
        {
            Keeper = new(time, null),
        },
        "text", "text", new(1), time, static (_, _) => Never<WriteResult>(), static _ => { });

    private object? ArgumentFor(ParameterInfo parameter) => parameter switch
    {
        { Name: "ttl" } => TimeSpan.FromSeconds(10),
        { Name: "places", ParameterType: var type } when type == typeof(int) => 2,
        { Name: "limit" } => 10,
        { ParameterType: var type } when type == typeof(MultiDcKeyspace) => client.Keyspace("orders"),
        { Name: "keyspace" } => "orders",
        { HasDefaultValue: true } => parameter.ParameterType.IsValueType && Nullable.GetUnderlyingType(parameter.ParameterType) is null
            ? Activator.CreateInstance(parameter.ParameterType) : null,
        { ParameterType: var type } when type == typeof(string) => "text",
        { ParameterType: var type } when type == typeof(IMultiDcClient) => client,
        { ParameterType: var type } when type == typeof(ReadOnlyMemory<byte>) => (ReadOnlyMemory<byte>)"key"u8.ToArray(),
        { ParameterType: var type } when type == typeof(IReadOnlyList<ReplicaPlace>) => world.Places,
        { ParameterType: var type } when type == typeof(ShardId) => new ShardId("orders", 0),
        { ParameterType: var type } when type == typeof(WriteOperation) => new DeleteOperation("key"u8.ToArray()),
        { ParameterType: var type } when type == typeof(ScanRequest) => new ScanRequest(default, null, 10, TimeSpan.Zero),
        { ParameterType: var type } when type == typeof(ShardPageRequest) =>
            new ShardPageRequest(TheRing.Keyspaces.Single(), 0, KeyInterval.All, 10),
        { ParameterType: var type } when type == typeof(WatchFilter) => WatchFilter.Key("key"u8.ToArray()),
        { ParameterType: var type } when type == typeof(WatchToken) => WatchToken.OfAllShards("orders", [default]),
        { ParameterType: var type } when type == typeof(Guard) => new Guard("name", 1),
        { ParameterType: var type } when type == typeof(TimeToLive) => new TimeToLive(TimeSpan.FromMinutes(1)),
        { ParameterType: var type } when type == typeof(Func<int, int>) => static (int number) => number,
        { ParameterType: var type } when type == typeof(Func<string, string>) => static (string _) => "text",
        { ParameterType: var type } when type.IsAssignableFrom(typeof(Func<MultiDcTransaction, Task<int>>)) && type != typeof(object) =>
            static (MultiDcTransaction _) => Task.FromResult(1),
        { ParameterType: var type } when type == typeof(IEnumerable<string>) => Array.Empty<string>(),
        { ParameterType: var type } when type == typeof(IEnumerable<ReadOnlyMemory<byte>>) => Array.Empty<ReadOnlyMemory<byte>>(),
        { ParameterType: var type } when type == typeof(KeyInterval) => KeyInterval.All,
        { ParameterType: var type } when type == typeof(IEnumerable<LeaseId>) => new LeaseId[] { new(1) },
        { ParameterType: var type } when type == typeof(IEnumerable<WriteOperation>) =>
            new WriteOperation[] { new DeleteOperation("text"u8.ToArray()) },
        { ParameterType: var type } when type.IsValueType => Activator.CreateInstance(type),
        _ => null,
    };
}
