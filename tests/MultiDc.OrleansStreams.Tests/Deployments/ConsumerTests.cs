using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using MultiDc.OrleansStreams.Tests.Clusters;

namespace MultiDc.OrleansStreams.Tests.Deployments;

/// <summary>Consumers whose silos and clusters come and go.</summary>
[Collection(nameof(DeploymentWorld)), Trait("Tier", "cluster")]
public sealed class ConsumerTests(DeploymentWorld world) : IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => world.StopIfRunningAsync("eu2", "canary", "blue", "green");

    [Fact]
    public async Task Events_wait_for_implicit_consumers_whose_only_silo_is_stopped()
    {
        await world.StartWorkerAsync("eu2");
        await world.StopIfRunningAsync("eu2");
        var streams = await PublishToWorkersAsync();
        foreach (var stream in streams)
        {
            await stream.UntilStoredAsync(static stored => stored.Head.Due != DueMinutes.Now);
        }

        Assert.Contains("no running silo has the consumer's class", world.Log.Warnings());
        await world.StartWorkerAsync("eu2");

        await Task.WhenAll(streams.Select(stream => world.ExpectAtLeastOnceAsync(stream.Key, "item in eu")));
    }

    [Fact]
    public async Task Implicit_consumers_that_only_another_cluster_has_get_their_events_there()
    {
        await world.StartWorkerAsync("canary");

        var streams = await PublishToWorkersAsync();

        await Task.WhenAll(streams.Select(stream => world.ExpectAtLeastOnceAsync(stream.Key, "item in canary")));
    }

    [Fact]
    public async Task An_explicit_subscription_survives_the_replacement_of_its_cluster_and_returns_after_a_rollback()
    {
        var stream = new TestStream(world, "patient");
        await world.StartWorkerAsync("blue");
        await world.RetryAsync(() => stream.AddListenerAsync("blue"));
        await world.StopIfRunningAsync("blue");

        await world.RetryAsync(() => stream.In("us").OnNextAsync("first"));
        await world.UntilAsync(() => world.Journal[stream.Key] is not []);
        await world.StartWorkerAsync("blue");
        await world.RetryAsync(() => stream.In("us").OnNextAsync("second"));

        await world.UntilAsync(() => world.Journal[stream.Key].Contains("second in blue"));
        Assert.Matches("^first in (eu|us)$", world.Journal[stream.Key][0]);
    }

    [Fact]
    public async Task An_abandoned_subscription_causes_no_work_once_its_events_are_deleted_and_hears_of_the_gap_when_it_resumes()
    {
        var stream = new TestStream(world, "hasty");
        IListener listener = null!;
        await world.RetryAsync(async () => listener = await stream.AddListenerAsync("us"));
        await world.RetryAsync(() => listener.SetAbsentAsync(true));
        await world.RetryAsync(() => stream.In("eu").OnNextAsync("lost"));

        await world.UntilAsync(async () => await world.ListWorkAsync(stream.Tag) is []);

        Assert.Contains(world.Log.Of(6712), line => line.Contains(stream.Key, StringComparison.Ordinal));
        await world.RetryAsync(() => listener.SetAbsentAsync(false));
        await world.ExpectAtLeastOnceAsync(stream.Key, nameof(DataNotAvailableException));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_retired_class_no_longer_holds_events(bool byOperator)
    {
        await world.StartWorkerAsync("canary");
        await world.StopIfRunningAsync("canary");
        var stream = new TestStream(world, "patient") { Space = GlobalWorker.Space };
        await world.RetryAsync(() => stream.In("eu").OnNextAsync("item"));
        await stream.UntilStoredAsync(static stored => stored.Subscriptions is [{ IsAbsent: true }]);

        if (byOperator)
        {
            var removal = new SubscriptionRemoval(world.Keyspace, TestStream.Keys, world.Inspector, TimeProvider.System);
            var choice = new SubscriptionChoice(null, null, "deployments.worker.global", null, OnlyAbsent: false);
            var view = await world.Orders.ReadAsync(default);
            await removal.RemoveAsync(choice, view, await removal.PlanAsync(choice, view), default);
        }
        else
        {
            var id = (await stream.LoadAsync()).Subscriptions[0].Subscriber.Id;
            var manager = stream.ProviderIn("eu").GetStreamSubscriptionManager();
            await world.RetryAsync(() => manager.RemoveSubscription("patient", stream.Name.Id, id));
        }

        await world.UntilAsync(async () => await world.ListWorkAsync(stream.Tag) is []);
        Assert.Empty((await stream.LoadAsync()).Subscriptions);
        var recorded = (await world.Orders.ReadAsync(default)).Consumers.Values;
        Assert.Equal(byOperator, recorded.All(static one => one.Type != "deployments.worker.global"));
    }

    [Fact]
    public async Task Retiring_a_class_that_still_runs_keeps_its_explicit_subscriptions()
    {
        var stream = new TestStream(world, "patient");
        await world.RetryAsync(() => stream.AddListenerAsync("us"));
        var record = (await stream.LoadAsync()).Subscriptions[0];
        var choice = new SubscriptionChoice(null, null, $"{record.Subscriber.ToGrainId().Type}", null, OnlyAbsent: false);
        var view = await world.Orders.ReadAsync(default);

        Assert.Equal(Removal.NotChosen, choice.Judge(record, view));
        Assert.Equal(Removal.Remove, (choice with { Stream = stream.Name }).Judge(record, view));
    }

    [Fact]
    public async Task Deleting_a_stream_that_is_stuck_leaves_no_key_and_the_stream_can_be_used_again()
    {
        var stream = new TestStream(world, "patient") { Space = Obedient.Space };
        await world.RetryAsync(() => stream.In("eu").OnNextBatchAsync(["hang", "deleted"]));
        await world.UntilAsync(() => world.Journal[stream.Key] is not []);
        var deletion = new StreamDeletion(world.Keyspace, TestStream.Keys, world.Inspector);

        await deletion.DeleteAsync([(await deletion.FindAsync(stream.Name, default))!], default);

        await world.UntilAsync(async () => await stream.ListKeysAsync() is []);
        await Obedient.ReleaseAsync(world.Journal, stream.Key);
        await world.RetryAsync(() => stream.In("eu").OnNextAsync("new"));
        await world.UntilAsync(() => world.Journal[stream.Key].Contains("new"));
    }

    private async Task<TestStream[]> PublishToWorkersAsync()
    {
        TestStream[] streams =
        [
            .. Enumerable.Range(0, 10)
                .Select(number => new TestStream(world, "patient") { Space = number % 2 == 0 ? GlobalWorker.Space : ClusterWorker.Space }),
        ];
        await Task.WhenAll(streams.Select(stream => world.RetryAsync(() => stream.In("us").OnNextAsync("item"))));
        return streams;
    }
}
