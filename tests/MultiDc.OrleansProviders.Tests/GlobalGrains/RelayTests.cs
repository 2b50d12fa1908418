using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Configuration;
using Orleans.Runtime.Messaging;
using Orleans.Serialization.Invocation;
using Orleans.Transactions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class RelayTests(World world) : WorldTests(world)
{
    public static TheoryData<string> Callers => ["asia", "client"];

    [Theory, MemberData(nameof(Callers))]
    public async Task Values_exceptions_references_and_sequences_cross_clusters(string caller)
    {
        await Tally("us").AddAsync();
        var (tally, grains) = (Tally(caller), Service<IGrainFactory>(caller));
        Assert.Equal(2, await tally.AddAsync());
        Assert.Null(await tally.EchoAsync<string?>(null));
        Assert.Equal(3_000_000, (await tally.EchoAsync(new byte[3_000_000])).Length);
        Assert.Equal(3, await (await tally.EchoAsync(tally)).AddAsync());
        Assert.Equal("no", (await Assert.ThrowsAsync<FormatException>(() => tally.ThrowAsync(new FormatException("no")))).Message);
        Assert.Equal(Enumerable.Range(1, 500), await tally.CountToAsync(500).ToListAsync());
        Assert.Equal(4, await tally.CallBackThroughAsync(Tally(caller, $"eu/{Key}")));
        Assert.Equal(1, World.Notes[Key, "activated"]);

        await World["us"].Grains.GetGrain<IBoxGrain<int>>(Key).SwapAsync(7);
        Assert.Equal(7, await grains.GetGrain<IBoxGrain<int>>(Key).SwapAsync(8));
        Assert.Equal("us", await World["us"].Grains.GetGrain<INearGrain>(Key).ClusterAsync());
        Assert.NotEqual("us", await grains.GetGrain<INearGrain>(Key).ClusterAsync());
    }

    [Theory, InlineData("eu"), InlineData("client")]
    public async Task Context_and_trace_travel_and_each_filter_of_the_application_runs_once(string caller)
    {
        await Tally("us").AddAsync();
        using var trace = new Activity("test").Start();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static _ => true,
            Sample = (ref made) => made.TraceId == trace.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = span => World.Notes.Add(Key, span.OperationName),
        };
        ActivitySource.AddActivityListener(listener);
        RequestContext.Set("user", "ada");
        Assert.Equal(("ada", $"{trace.TraceId}"), await Tally(caller).ContextAsync());
        Assert.Equal(1, World.Notes[Key, "relay"]);
        await Tally(caller).EchoAsync(Key);
        Assert.Equal((1, 1), (World.Notes[Key, "leaves"], World.Notes[Key, "arrives"]));
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task Both_kinds_of_token_cancel_and_calls_interleave(string caller)
    {
        await Tally("us").AddAsync();
        using var plain = new CancellationTokenSource();
        using var ofOrleans = new GrainCancellationTokenSource();
        await CancelAsync(1, Tally(caller).WaitAsync(plain.Token), plain.CancelAsync);
        await CancelAsync(2, Tally(caller).WaitForGrainTokenAsync(ofOrleans.Token), ofOrleans.Cancel);
        var waiting = Tally(caller).WaitAsync(default);
        await UntilNotedAsync("waits", 3);
        await Task.WhenAll(waiting, Tally(caller).GoOnAsync());

        async Task CancelAsync(int number, Task call, Func<Task> cancel)
        {
            await UntilNotedAsync("waits", number);
            await cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
            await UntilNotedAsync("has waited", number);
        }
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task An_observer_is_called_from_another_cluster(string caller)
    {
        await Tally("us").AddAsync();
        var observer = new Observer(() => World.Notes.Add(Key, "told"));
        var reference = Service<IGrainFactory>(caller).CreateObjectReference<ITallyObserver>(observer);
        Assert.Equal("here", await Tally(caller).TellAsync(reference));
        Assert.Equal("here", await Tally(caller).TellAsync(reference));
        await UntilNotedAsync("told", 2);
        Assert.All(["us", "eu", "eu2", "asia"], silo => Assert.DoesNotContain($"{reference.GetGrainId()}", World[silo].Log.Warnings()));
        GC.KeepAlive(observer);
    }

    [Fact]
    public async Task A_call_to_an_observer_waits_for_the_link_to_its_cluster()
    {
        await Tally("us").AddAsync();
        var observer = new Observer(static () => { });
        var id = World["asia"].Grains.CreateObjectReference<ITallyObserver>(observer).GetGrainId();
        var remote = World["us"].Grains.GetGrain<ITallyObserver>(id);
        Assert.Equal("here", await remote.AskAsync());

        var refusedBefore = World.CutAttempts;
        World.Unreachable = "asia";
        var asking = remote.AskAsync();
        await World.UntilAsync(() => asking.IsCompleted || World.CutAttempts > refusedBefore);
        World.Unreachable = null;
        Assert.Equal("here", await asking);
        GC.KeepAlive(observer);
    }

    // A silo that hosts MultiDc calls observers in this way.
    [Fact]
    public async Task A_silo_does_not_retry_an_observer_that_has_thrown_a_rejection()
    {
        var observer = new FailingObserver(World.Notes, Key);
        var reference = World["us"].Grains.CreateObjectReference<ITallyObserver>(observer);
        await Assert.ThrowsAsync<ConnectionFailedException>(reference.AskAsync);
        var target = (GrainReference)reference;
        var call = new RelayedCall { Target = target.GrainId, Interface = target.InterfaceType, Request = World.LastQuestion! };

        await Assert.ThrowsAsync<ConnectionFailedException>(
            () => Service<ClusterDelivery>("us").SendToSiloAsync(call.Begin(TimeSpan.FromMinutes(1), default)));

        Assert.Equal(2, World.Notes[Key, "asked"]);
        GC.KeepAlive(observer);
    }

    [Fact]
    public Task A_client_cannot_announce_the_shutdown_of_a_silo() => Assert.ThrowsAsync<UnauthorizedAccessException>(
        () => Service<IGrainFactory>("client").GetGrain<IHandoverGrain>(Guid.NewGuid()).FinishCallsAsync(World["us"].Address));

    [Fact]
    public async Task One_way_calls_and_reminders_follow_a_grain_that_has_moved()
    {
        // The silo eu2 then believes that the grain is in its own cluster.
        await Tally("eu").GetAsync();
        await Tally("eu2").GetAsync();
        await SleepAsync("eu");
        await Tally("us").GetAsync();
        await Tally("eu2").AddOneWayAsync();
        await Tally("client").AddOneWayAsync();
        await World.UntilAsync(async () => await Tally("us").GetAsync() == 2);

        var key = $"us/{Key}";
        await World.Orders.DrainAsync("us", default);
        await Tally("asia", key).RemindAsync();
        await World.Orders.OpenAsync("us", default);
        await World.UntilAsync(() => World.Notes[key, "ticks in us"] > 0);
        await Tally("asia", key).AddAsync();
    }

    [Fact]
    public async Task A_one_way_call_waits_at_its_grain_beyond_the_response_timeout()
    {
        var busy = Tally("us").WaitAsync(default);
        await UntilNotedAsync("waits");
        await Tally("us").AddOneWayInHasteAsync();
        await Task.Delay(2500);
        await Task.WhenAll(busy, Tally("us").GoOnAsync());
        Assert.Equal(1, await Tally("us").GetAsync());
    }

    [Fact]
    public async Task One_way_calls_that_wait_at_a_slow_grain_do_not_keep_other_calls_out()
    {
        const int Limit = 5;
        var options = Service<IOptions<MultiDcGlobalGrainOptions>>("asia").Value;
        var other = Tally("asia", $"us/{Key}");
        await Task.WhenAll(Tally("us").GetAsync(), other.GetAsync());
        await Tally("asia").GetAsync();
        var (busy, usual) = (Tally("us").WaitAsync(default), options.MaxOpenCalls);
        await UntilNotedAsync("waits");
        options.MaxOpenCalls = Limit;
        try
        {
            for (var sent = 1; sent <= 2 * Limit; sent++)
            {
                await Tally("asia").AddOneWayAsync();
                Assert.Equal(sent, await other.AddAsync());
            }
        }
        finally
        {
            options.MaxOpenCalls = usual;
            World.Notes.GateOf(Key).SetResult();
        }

        await busy;
        await World.UntilAsync(async () => await Tally("us").GetAsync() == 2 * Limit);
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task A_one_way_call_follows_a_grain_that_moves_after_the_response_timeout(string caller)
    {
        var busy = Tally("us").WaitAsync(default);
        await UntilNotedAsync("waits");
        await Tally(caller).AddOneWayInHasteAsync();
        await Task.Delay(3500);
        var ownership = Service<GlobalActivations>("us").Find(GrainId.Create("tally", Key))!;
        var draining = World.Orders.DrainAsync("us", default);
        await World.UntilAsync(() => !ownership.TakesCalls);
        World.Notes.GateOf(Key).SetResult();
        await Task.WhenAll(busy, draining);
        await World.Orders.OpenAsync("us", default);
        await World.UntilAsync(async () => await Tally("us").GetAsync() == 1);
    }

    [Fact]
    public async Task A_relay_that_listens_on_all_IPv6_addresses_accepts_IPv4()
    {
        await World.StartAsync("moon", configure: static silo => silo.Services.PostConfigure<EndpointOptions>(
            static options => options.SiloListeningEndpoint = new(IPAddress.IPv6Any, options.SiloPort)));
        try
        {
            await World.SettleAsync();
            var record = Service<LocalSilo>("moon").Lease!.Record;
            Assert.StartsWith("127.0.0.1:", record.Relay);
            Assert.True(await ConnectsAsync(new(record, Service<RelayIdentity>("eu"), static _ => true)));
            var overIPv6 = record with { Relay = record.Relay.Replace("127.0.0.1", "[::1]") };
            Assert.True(await ConnectsAsync(new(overIPv6, Service<RelayIdentity>("eu"), static _ => true)));
        }
        finally
        {
            await World.StopAsync("moon");
        }
    }

    [Theory, InlineData("us"), InlineData("eu"), InlineData("client")]
    public async Task Transactions_between_owners_commit_or_abort_whole(string caller)
    {
        await TransferAsync(caller, "us", "asia", 100);
        await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(() => TransferAsync(caller, "us", "asia", 5000));
        Assert.Equal((900, 1100), (await Purse("asia", "us").GetAsync(), await Purse(caller, "asia").GetAsync()));
    }

    [Fact]
    public async Task A_transaction_goes_on_after_a_refusal_in_its_own_cluster()
    {
        var purse = Purse("eu", "none");
        await purse.WakeAsync();
        await Purse("eu2", "none").WakeAsync();
        await purse.SleepAsync();
        await World.UntilAsync(async () => await World.Orders.LocateAsync(purse.GetGrainId(), default) is null);
        await Purse("us", "none").WakeAsync();
        await TransferAsync("eu2", "none", "asia", 100);
        Assert.Equal(900, await purse.GetAsync());
    }

    [Fact]
    public async Task A_journal_keeps_the_events_of_two_clusters()
    {
        IDiaryGrain Diary(int number) => World[number % 2 == 0 ? "us" : "asia"].Grains.GetGrain<IDiaryGrain>(Key);
        await Task.WhenAll(Enumerable.Range(0, 40).Select(number => Diary(number).AddAsync()));
        Assert.Equal(40, await Diary(0).CountAsync());
    }

    [Fact]
    public async Task A_warm_call_makes_no_request_to_MultiDc_and_at_most_one_to_another_cluster()
    {
        string[] callers = ["eu", "eu2", "client", "us"];
        await Tally("eu").AddAsync();
        await Task.WhenAll(callers.Select(caller => Tally(caller).GetAsync()));
        Assert.Contains(ClaimKey, World.Requests);
        World.Requests.Clear();
        using var readings = new MeterReadings(Service<IMeterFactory>("us"));
        await Task.WhenAll(Enumerable.Range(0, 200).Select(number => Tally(callers[number % 4]).GetAsync()));
        Assert.DoesNotContain(World.Requests, key => key.Contains(Key));
        Assert.Equal(50, readings.SumOf("multidc.orleans.global.calls.relayed"));
    }

    [Fact]
    public async Task A_broken_link_leaves_a_sent_call_unknown_and_refuses_the_next()
    {
        await Tally("us").GetAsync();
        var sent = Tally("asia").WaitAsync(default);
        await UntilNotedAsync("waits");
        World.Unreachable = "us";
        await Tally("us").GoOnAsync();
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => sent);
        var refusal = await Assert.ThrowsAsync<GlobalGrainUnavailableException>(Tally("asia").AddInHasteAsync);
        Assert.Equal(GrainId.Create("tally", Key), refusal.Grain);
        var waiting = Tally("client").AddAsync();
        World.Unreachable = null;
        Assert.Equal((1, 1), (await waiting, World.Notes[Key, "waits"]));
    }

    [Fact]
    public async Task A_silo_whose_memory_for_calls_is_full_lets_further_ones_wait_at_their_callers()
    {
        var options = Service<IOptions<MultiDcGlobalGrainOptions>>("us").Value;
        await Task.WhenAll(Tally("us").GetAsync(), Tally("us", $"{Key}-idle").GetAsync());
        var (first, usual) = (Tally("asia").WaitAsync(default), options.MaxReceivedBytes);
        await UntilNotedAsync("waits");
        options.MaxReceivedBytes = 1;
        try
        {
            var waiting = Tally("asia").AddAsync();
            var large = Tally("asia").EchoAsync(new byte[1_000_000]);

            // On a busy machine, the time can end while a refusal is on its way.
            var failure = await Record.ExceptionAsync(Tally("asia", $"{Key}-idle").AddInHasteAsync);
            Assert.True(failure is GlobalGrainUnavailableException or TimeoutException, $"the call has ended with '{failure}'");
            World.Notes.GateOf(Key).SetResult();
            await first;
            Assert.Equal(1, await waiting);
            Assert.Equal(1_000_000, (await large).Length);
        }
        finally
        {
            options.MaxReceivedBytes = usual;
        }
    }

    // Orleans does that for a call that is slow or has timed out.
    [Fact]
    public async Task A_clients_call_can_be_described_at_its_gateway_and_at_its_grain()
    {
        await Tally("us").GetAsync();
        var call = Tally("client").WaitAsync(default);
        await UntilNotedAsync("waits");
        var atGrain = World.LastWait!;
        var atGateway = new ClientRequest { Call = new() { Request = atGrain } };
        Assert.All([$"{atGrain}", $"{atGateway}"], static text => Assert.Matches("ITallyGrain.*WaitAsync", text));
        World.Notes.GateOf(Key).SetResult();
        await call;
    }

    [Fact]
    public async Task A_link_needs_both_certificates_of_the_records()
    {
        var peer = Service<LocalSilo>("us").Lease!.Record;
        using var stranger = new RelayIdentity();
        Assert.True(await ConnectsAsync(new(peer, Service<RelayIdentity>("eu"), static _ => true)));
        Assert.False(await ConnectsAsync(new(peer, stranger, static _ => true)));
        Assert.False(await ConnectsAsync(new(peer with { Certificate = stranger.Hash }, Service<RelayIdentity>("eu"), static _ => true)));
    }

    [Fact]
    public async Task A_call_for_which_Orleans_finds_no_silo_is_refused_but_not_one_from_inside_a_method()
    {
        await Tally("us").GoOnAsync();
        await Tally("us").WaitAsync(default);

        // Orleans answers for an unknown type as it does when the last silo of a cluster stops.
        var (target, type) = (GrainId.Create("nowhere", Key), ((GrainReference)Tally("us")).InterfaceType);
        var call = new RelayedCall { Target = target, Interface = type, Request = World.LastWait! }.Begin(TimeSpan.FromMinutes(1), default);
        var attempt = await Service<ClusterDelivery>("us").DeliverAsync(call);
        Assert.Null(attempt.Response);

        // The gateway's exception is recognized after it has been serialized.
        Assert.Null((await Service<ClusterDelivery>("client").DeliverAsync(call)).Response);

        var nested = new OrleansException("any text");
        PlacementFailures.Mark(nested, Tally("us").GetGrainId());
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => Tally("eu").ThrowAsync(nested));
        Assert.Equal(1, World.Notes[Key, "throws"]);
    }

    [Fact]
    public async Task The_relay_reaches_no_other_grain_and_a_client_without_it_is_told()
    {
        IInvokable? request = null;
        using var plain = await World.ConnectAsync(client => client.AddOutgoingGrainCallFilter(call =>
        {
            request = call.MethodName == nameof(INearGrain.ClusterAsync) ? call.Request : request;
            return call.Invoke();
        }));
        var grains = plain.Services.GetRequiredService<IGrainFactory>();
        var near = grains.GetGrain<INearGrain>(Key);
        await near.ClusterAsync();
        var call = new RelayedCall { Target = near.GetGrainId(), Interface = ((GrainReference)near).InterfaceType, Request = request! }
            .Begin(TimeSpan.FromMinutes(1), default);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Service<ClusterDelivery>("client").SendToSiloAsync(call));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Service<CallReceiver>("us").ReceiveAsync(FrameKind.Call, call));
        Assert.IsType<NotSupportedException>((await Service<ClusterDelivery>("client").DeliverAsync(call)).Response?.Exception);

        // Only the deliveries of streams and [CrossCluster] interfaces may name a cluster.
        call.Cluster = "us";
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Service<ClusterDelivery>("client").SendToSiloAsync(call));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Service<CallReceiver>("us").ReceiveAsync(FrameKind.Call, call));

        await Tally("us").AddAsync();
        var refusal = await Assert.ThrowsAnyAsync<GlobalGrainException>(grains.GetGrain<ITallyGrain>(Key).GetAsync);
        Assert.Matches($"tally/{Key}.*cluster 'us' owns it.*UseMultiDcGlobalGrains", refusal.Message);
        await plain.StopAsync();
    }

    [Fact]
    public async Task A_global_grain_cannot_subscribe_to_a_stream() => Assert.Matches(
        $@"tally/{Key} cannot consume.*\[ClusterGrain\]",
        (await Assert.ThrowsAsync<NotSupportedException>(Tally("asia").SubscribeAsync)).Message);

    private static async Task<bool> ConnectsAsync(RelayLink link)
    {
        using var stop = new CancellationTokenSource();
        var running = link.RunAsync(stop.Token);
        await link.Opened;
        await Task.WhenAll(stop.CancelAsync(), running);
        return link.HasConnected;
    }

    private sealed class Observer(Action told) : ITallyObserver
    {
        public Task<string> AskAsync() => Task.FromResult("here");

        public void Tell() => told();
    }

    private sealed class FailingObserver(Notes notes, string key) : ITallyObserver
    {
        public Task<string> AskAsync()
        {
            notes.Add(key, "asked");
            throw new ConnectionFailedException("A nested call has failed.");
        }

        public void Tell() => notes.Add(key, "told");
    }
}
