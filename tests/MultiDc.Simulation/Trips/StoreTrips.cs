using System.Text;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.Simulation.Availability;

namespace MultiDc.Simulation.Trips;

/// <summary>
/// Operations on the silos of the availability simulator, with follower commits. Each line has the figures of dc1, where the leaders are,
/// and of dc2.
/// </summary>
internal sealed class StoreTrips
{
    private const int OverlappingPuts = 24;
    private const int WarmUps = 12;
    private const int Samples = 4;
    private const int RangesOfRefresh = 30;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(100);

    // After more than a second, a read of an ASP.NET Core session must extend it.
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LockTime = TimeSpan.FromSeconds(30);
    private static readonly byte[] Content = [1, 2, 3];

    private static readonly Layout Layout = new(ReplicaShape.Three, Placement.Preferred, SilosPerDatacenter: 1, Rotation: 0)
    {
        HasFollowerCommits = true,
        HasTransactions = true,
        UniformRoundTrip = RoundTrip,
    };

    private readonly TextWriter output;
    private readonly AvailabilityWorld world;
    private readonly StoreUser[] users;

    private StoreTrips(TextWriter output, AvailabilityWorld world)
    {
        this.output = output;
        this.world = world;
        users = [new(world, 0), new(world, 1)];
    }

    /// <summary>Prepares an operation on a new key, and returns the part to measure.</summary>
    private delegate Task<Func<Task>> Preparation(StoreUser user, string key);

    public static Measurement Start(TextWriter output)
    {
        // No injector runs, so the plan's scenario and fault have no effect.
        var plan = AvailabilityPlan.Draw(1) with { Layout = Layout };
        var world = new AvailabilityWorld(1, null, plan) { TracksPuts = false };
        return new(world, new StoreTrips(output, world).RunAsync());
    }

    private static async Task<StateETag> WriteStateAsync(StoreUser user, string key, StateETag etag = default) =>
        await user.States.ChangeAsync(new(key, etag, Content), default) ?? throw new InvalidOperationException($"{key} has changed");

    private static async Task<Func<Task>> PrepareStateWriteAsync(StoreUser user, string key)
    {
        var etag = await WriteStateAsync(user, key);
        return () => WriteStateAsync(user, key, etag);
    }

    // An activation does this with its claim and its state. The model of the store takes the read to be free.
    private static Task<Func<Task>> PrepareWriteAndLocalReadAsync(StoreUser user, string key) => Task.FromResult<Func<Task>>(async () =>
    {
        var etag = await WriteStateAsync(user, key);
        var read = await user.States.ReadAsync(key, ReadLevel.AtLeast(key, new(etag.Revision)), default);
        Invariant.Require(read?.ETag == etag, "the read returns the write");
    });

    private static async Task<Func<Task>> PrepareStateReadAsync(StoreUser user, string key)
    {
        var etag = await WriteStateAsync(user, key);
        return async () => Invariant.Require((await user.States.ReadAsync(key, default))?.ETag == etag, "the read returns the write");
    }

    private static Task<string?> RegisterAsync(StoreUser user, string key) => user.Reminders.UpsertRow(
        new() { GrainId = GrainId.Create("cart", key), ReminderName = "expire", Period = TimeSpan.FromHours(1) });

    private static Task<Func<Task>> PrepareRegistrationAsync(StoreUser user, string key) =>
        Task.FromResult<Func<Task>>(() => RegisterAsync(user, key));

    private static async Task<Func<Task>> PrepareListingAsync(StoreUser user, string key)
    {
        await RegisterAsync(user, key);
        return async () =>
        {
            var rows = await user.Reminders.ReadRows(GrainId.Create("cart", key));
            Invariant.Require(rows.Reminders.Count == 1, "the grain has its reminder");
        };
    }

    private static async Task<Func<Task>> PrepareRequestAsync(StoreUser user, string key, bool reads, bool changes)
    {
        var first = user.OpenSession(key, isNew: true);
        await first.LoadAsync();
        first.Set("cart", Content);
        await first.CommitAsync();
        return async () =>
        {
            var session = user.OpenSession(key);
            if (reads)
            {
                await session.LoadAsync();
                Invariant.Require(session.TryGetValue("cart", out _), "the session has its value");
            }

            if (changes)
            {
                session.Set("address", Content);
            }

            await session.CommitAsync();
        };
    }

    private async Task RunAsync()
    {
        await world.StartAsync();
        await world.WaitUntilAsync(world.Now + TimeSpan.FromSeconds(10));

        await MeasureAsync("State write", PrepareStateWriteAsync);
        await MeasureAsync("State write, and a local read at its revision", PrepareWriteAndLocalReadAsync);
        await MeasureAsync("Linearizable state read", PrepareStateReadAsync);
        await MeasureAsync("Reminder registration", PrepareRegistrationAsync);
        await MeasureAsync("Listing a grain's reminders", PrepareListingAsync);
        await MeasureAsync("State write during a reminder refresh", PrepareWriteDuringRefreshAsync);
        await MeasureAsync("Key transaction, one shard", (user, key) => PrepareTransferAsync(user, key, isInOneShard: true));
        await MeasureAsync("Key transaction, several shards", (user, key) => PrepareTransferAsync(user, key, isInOneShard: false));
        await MeasureAsync("ASP.NET session, read", static (user, key) => PrepareRequestAsync(user, key, reads: true, changes: false));
        await MeasureAsync("ASP.NET session, changed", static (user, key) => PrepareRequestAsync(user, key, reads: true, changes: true));
        await MeasureAsync("ASP.NET session, unused", static (user, key) => PrepareRequestAsync(user, key, reads: false, changes: false));
        await MeasureAsync("Lock release", PrepareReleaseAsync);
        await MeasureAsync("Lock acquisition", (user, key) => Task.FromResult<Func<Task>>(() => AcquireAsync(user, key)));

        Array.ForEach(users, static user => user.Dispose());
    }

    private async Task<Func<Task>> PrepareWriteDuringRefreshAsync(StoreUser user, string key)
    {
        var etag = await WriteStateAsync(user, key);
        return () =>
        {
            const uint Width = uint.MaxValue / RangesOfRefresh;
            for (var range = 0u; range < RangesOfRefresh; range++)
            {
                world.Watch(user.Reminders.ReadRows(range * Width, (range + 1) * Width));
            }

            return WriteStateAsync(user, key, etag);
        };
    }

    private Task<DistributedLock> AcquireAsync(StoreUser user, string name) =>
        user.Locks.AcquireAsync(world.Data.Name, name, LockTime, $"{user.Datacenter}");

    private async Task<Func<Task>> PrepareReleaseAsync(StoreUser user, string name)
    {
        var held = await AcquireAsync(user, name);
        return async () => Invariant.Require(await held.ReleaseAsync() is Applied, "the lock is released");
    }

    private async Task<Func<Task>> PrepareTransferAsync(StoreUser user, string from, bool isInOneShard)
    {
        var to = Enumerable.Range(0, 100).Select(number => $"{from}/{number}").First(key => ShardOf(key) == ShardOf(from) == isInOneShard);
        await user.Keyspace.PutAsync(from, "100");
        await user.Keyspace.PutAsync(to, "100");
        return () => user.Keyspace.TransactAsync(async transaction =>
        {
            transaction.Put(from, $"{await transaction.GetNumberAsync(from) - 1}");
            transaction.Put(to, $"{await transaction.GetNumberAsync(to) + 1}");
        });
    }

    private ShardId ShardOf(string key) => world.Data.ShardOf(Encoding.UTF8.GetBytes(key));

    private async Task MeasureAsync(string operation, Preparation prepare)
    {
        var figures = new List<double>();
        foreach (var user in users)
        {
            // Disks and local calls add less than a quarter of a round trip. An additional one-way message shows as a half.
            figures.Add(Math.Round(2 * (await FindSlowestAsync(user, prepare) / RoundTrip)) / 2);
        }

        output.WriteLine($"{operation}: {string.Join('/', figures.Select(static figure => FormattableString.Invariant($"{figure}")))}");
    }

    // A write that finds no idle session with its shard opens one first, which happens only in a new process or after a rise in load.
    // The puts open enough for the client's overlapping writes, and the operations open those between the shards' leaders.
    private async Task OpenSessionsAsync(StoreUser user, Preparation prepare)
    {
        await Task.WhenAll(Enumerable.Range(0, OverlappingPuts).Select(number => user.Keyspace.PutAsync($"warm-{number}", "")));
        for (var number = 0; number < WarmUps; number++)
        {
            var run = await prepare(user, $"key-{world.NextNumber()}");
            await run();
        }
    }

    private async Task<TimeSpan> FindSlowestAsync(StoreUser user, Preparation prepare)
    {
        await OpenSessionsAsync(user, prepare);
        var times = new List<TimeSpan>();
        for (var number = 0; number < Samples; number++)
        {
            var run = await prepare(user, $"key-{world.NextNumber()}");
            await world.WaitUntilAsync(world.Now + Rest);
            var start = world.Now;
            await run();
            times.Add(world.Now - start);
        }

        return times.Max();
    }
}
