using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using Orleans.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Which classes may follow their callers, and which changes of a state count as unsaved.</summary>
[Trait("Tier", "quick")]
public sealed class FollowPolicyTests : ProviderTests
{
    [Theory]
    [InlineData(null, false, "Never", "Never")]
    [InlineData(null, true, "IfNothingIsLost", "Never")]
    [InlineData(true, false, "Always", "Always")]
    [InlineData(false, true, "Never", "Never")]
    public void The_options_decide_which_classes_follow_callers(bool? follow, bool isApplication, string typical, string other)
    {
        var memory = MemoryOf(follow, isApplication);

        Assert.Equal(typical, $"{memory.PolicyOf(typeof(BidGrain))}");
        Assert.Equal(other, $"{memory.PolicyOf(typeof(TallyGrain))}");
        Assert.Equal(other, $"{memory.PolicyOf(typeof(Stateless))}");
        Assert.Equal(other, $"{memory.PolicyOf(typeof(WithScopedService))}");
        Assert.Equal(FollowPolicy.Never, memory.PolicyOf(typeof(Anchored)));
    }

    [Theory]
    [InlineData(typeof(InheritingBidGrain))]
    [InlineData(typeof(Plain<string>))]
    [InlineData(typeof(FanningOut))]
    public void A_typical_class_may_follow(Type grain)
    {
        Assert.Null(GrainClasses.FindDoubt(grain));
        Assert.Equal(FollowPolicy.IfNothingIsLost, MemoryOf(follow: null, isApplication: true).PolicyOf(grain));
    }

    [Fact]
    public void A_class_that_is_compiled_with_runtime_async_may_follow()
    {
        Assert.Null(typeof(RuntimeAsync).GetMethod(nameof(RuntimeAsync.SaveAsync))!.GetCustomAttribute<AsyncStateMachineAttribute>());
        Assert.Null(GrainClasses.FindDoubt(typeof(RuntimeAsync)));
    }

    [Theory]
    [InlineData(typeof(Counting), "the field count")]
    [InlineData(typeof(Derived), "the field count")]
    [InlineData(typeof(Switching), "changes the field <current>P")]
    [InlineData(typeof(Activating), "OnActivateAsync")]
    [InlineData(typeof(Deactivating), "OnDeactivateAsync")]
    [InlineData(typeof(Disposing), "Dispose")]
    [InlineData(typeof(Timing), "RegisterGrainTimer")]
    [InlineData(typeof(Discarding), "the task of SaveLaterAsync")]
    [InlineData(typeof(Ignoring), "the task of SaveLaterAsync")]
    [InlineData(typeof(Configuring), "the task of SaveLaterAsync")]
    [InlineData(typeof(NotWaiting), "the task of SaveLaterAsync")]
    [InlineData(typeof(Scattering), "the task of ToList")]
    [InlineData(typeof(Racing), "the task of Select")]
    [InlineData(typeof(TimingOut), "the task of SaveLaterAsync")]
    [InlineData(typeof(WithAsyncVoid), "Save may leave")]
    [InlineData(typeof(Listening), "add_ProcessExit")]
    [InlineData(typeof(Enqueuing), "Enqueue")]
    [InlineData(typeof(Registering), "TryAdd")]
    [InlineData(typeof(Resolving), "get_ServiceProvider")]
    public void A_class_that_could_lose_something_stays(Type grain, string reason)
    {
        Assert.Contains(reason, GrainClasses.FindDoubt(grain));
    }

    [Fact]
    public void States_are_compared_by_their_items_and_all_their_fields()
    {
        var grown = new Bids { Bidders = new(100) { "ada" }, LastBids = { ["bob"] = default, ["ada"] = default } };
        grown.LastBids.Remove("bob");

        Assert.True(ObjectGraphs.AreEqual(grown, Stored()));
        Assert.All<Action<Bids>>(
            [
                static one => one.Bidders.Add("bob"), static one => one.Bidders[0] = "bob", static one => one.NotStored++,
                static one => one.LastBids["ada"] = DateTime.UnixEpoch, static one => one.Amounts = null!,
            ],
            change =>
            {
                var changed = Stored();
                change(changed);
                Assert.False(ObjectGraphs.AreEqual(changed, Stored()));
            });

        static Bids Stored() => new() { Bidders = ["ada"], LastBids = { ["ada"] = default } };
    }

    [Fact]
    public void Cyclic_and_deep_states_can_be_compared()
    {
        Assert.True(ObjectGraphs.AreEqual(Ring(100_000), Ring(100_000)));
        Assert.False(ObjectGraphs.AreEqual(Ring(3), Ring(4)));

        static object[] Ring(int length)
        {
            var last = new object[1];
            last[0] = Enumerable.Range(1, length).Aggregate(last, static (next, _) => [next]);
            return last;
        }
    }

    private IGrainMemory MemoryOf(bool? follow, bool isApplication) => Silo(
        silo => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcGlobalGrains(options =>
        {
            options.FollowCallers = follow;
            options.FollowCallersOfStoredGrains = isApplication;
        }).Services.AddSingleton<Auctioneer>().AddScoped<Bids>(),
        "MultiDc:Application=shop").GetRequiredService<IGrainMemory>();

    private abstract class Stored : Grain<Bids>
    {
        protected async Task SaveLaterAsync()
        {
            await Task.Delay(1);
            await WriteStateAsync();
        }
    }

    private sealed class Plain<T>([PersistentState("bids")] IPersistentState<List<T>> items, IGrainContext context, ILoggerFactory loggers)
        : IGrainBase
    {
        private readonly ILogger logger = loggers.CreateLogger("plain");

        public IGrainContext GrainContext => context;

        public Task ReplaceAsync(T item) => logger.IsEnabled(LogLevel.Trace) ? Task.CompletedTask : SaveAsync(item).AsTask();

        private async ValueTask SaveAsync(T item)
        {
            items.State.RemoveAll(one => Equals(one, item));
            await items.WriteStateAsync().ConfigureAwait(true);
        }
    }

    private sealed class FanningOut : Stored
    {
        public async Task SaveAsync()
        {
            await Task.WhenAll(State.Bidders.Select(bidder => GrainFactory.GetGrain<IBidGrain>(bidder).BidAsync()));
            var saves = State.Bidders.Select(_ => SaveLaterAsync()).ToList();
            await Task.WhenAll(saves);
        }
    }

    private sealed class RuntimeAsync : Stored
    {
        [RuntimeAsyncMethodGeneration(true)]
        public async Task<int> SaveAsync()
        {
            await SaveLaterAsync();
            await WriteStateAsync().ConfigureAwait(true);
            return await CountAsync() + 1;
        }

        private ValueTask<int> CountAsync() => ValueTask.FromResult(State.Bidders.Count);
    }

    private sealed class Stateless : Grain;

    [Immovable]
    private sealed class Anchored : Stored;

    private sealed class WithScopedService(Bids scoped) : Stored
    {
        public Bids Scoped => scoped;
    }

    private class Counting : Stored
    {
        private int count;

        public int Count() => ++count;
    }

    private sealed class Derived : Counting;

    private sealed class Switching(Auctioneer current) : Stored
    {
        public void Switch(Auctioneer? next) => current = next ?? current;
    }

    private sealed class Activating : Stored
    {
        public override Task OnActivateAsync(CancellationToken cancellationToken) => WriteStateAsync();
    }

    private sealed class Deactivating : Stored
    {
        public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => ClearStateAsync();
    }

    private sealed class Disposing : Stored, IDisposable
    {
        void IDisposable.Dispose() => State.Bidders.Clear();
    }

    private sealed class Timing : Stored
    {
        public void Start() => this.RegisterGrainTimer(SaveLaterAsync, TimeSpan.Zero, TimeSpan.FromHours(1));
    }

    private sealed class Discarding : Stored
    {
        public async Task StartAsync()
        {
            await ReadStateAsync();
            _ = SaveLaterAsync();
        }
    }

    private sealed class Ignoring : Stored
    {
        public void Start() => SaveLaterAsync().Ignore();
    }

    private sealed class Configuring : Stored
    {
        public void Start() => SaveLaterAsync().ConfigureAwait(true);
    }

    private sealed class NotWaiting : Stored
    {
        public void Start() => SaveLaterAsync().GetAwaiter();
    }

    private sealed class Scattering : Stored
    {
        public void Start() => _ = State.Bidders.Select(_ => SaveLaterAsync()).ToList();
    }

    private sealed class Racing : Stored
    {
        public async Task StartAsync() => await Task.WhenAny(State.Bidders.Select(_ => SaveLaterAsync()));
    }

    private sealed class TimingOut : Stored
    {
        public Task StartAsync() => SaveLaterAsync().WaitAsync(TimeSpan.Zero);
    }

    private sealed class WithAsyncVoid : Stored
    {
        public async void Save() => await SaveLaterAsync();
    }

    private sealed class Listening : Stored
    {
        public void Start() => AppDomain.CurrentDomain.ProcessExit += (_, _) => State.Bidders.Clear();
    }

    private sealed class Enqueuing(ConcurrentQueue<Func<Task>> jobs) : Stored
    {
        public void Start() => jobs.Enqueue(SaveLaterAsync);
    }

    private sealed class Registering(ConcurrentDictionary<string, Registering> all) : Stored
    {
        public bool Start() => all.TryAdd("ada", this);
    }

    private sealed class Resolving : Stored
    {
        public void Start() => ServiceProvider.GetRequiredService<Bids>().NotStored++;
    }
}
