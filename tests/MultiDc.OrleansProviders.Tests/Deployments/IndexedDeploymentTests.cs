using System.Text.RegularExpressions;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.Tests.Queries;
using MultiDc.Seeding;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>
/// Two generated versions of a state class write alternately, with an index on nearly every member. Each read is compared with a model,
/// and each query with those reads. A seed needs two silos of its own, so <see cref="DeploymentTests"/> tries more of them without indexes.
/// </summary>
[Trait("Tier", "quick")]
public sealed class IndexedDeploymentTests(ITestOutputHelper output)
{
    private const int LeastSeeds = 6;

    private static readonly string[] Kinds =
    [
        "add Member", "remove [_mM]", "respell ", "rename ", "change the initial", "declare ", "reorder members",
        "add Status", "remove (Open|Paid|Sent)", "reorder statuses",
    ];

    [Fact]
    public async Task No_stored_value_is_lost_and_each_query_is_exact_or_fails_while_two_versions_write_alternately()
    {
        var untried = Kinds.ToList();
        var matches = 0;
        for (var seed = TestSeed.First; seed < TestSeed.First + LeastSeeds || untried.Count > 0; seed++)
        {
            var random = new Random(unchecked((int)seed));
            var first = StateVersion.First($"Shop{seed}", random);
            var second = first.Next(random);
            var newKinds = untried.RemoveAll(kind => second.Changes.Exists(change => Regex.IsMatch(change, $"^{kind}")));
            if (newKinds == 0 && seed >= TestSeed.First + LeastSeeds)
            {
                // The further seeds only serve to try every kind of change.
                continue;
            }

            output.WriteLine($"Seed {seed}: {string.Join(", ", second.Changes)}");
            using var deployment = new Deployment(first, second, random);
            matches += await deployment.RunAsync();
        }

        output.WriteLine($"Queries have found {matches} states.");
        Assert.True(matches > 30 * LeastSeeds, $"Queries have found only {matches} states.");
    }

    private sealed class Deployment(StateVersion first, StateVersion second, Random random) : QueryTests
    {
        private const int Turns = 12;

        private readonly GrainId[] grains = [.. Enumerable.Range(0, 4).Select(static at => GrainId.Create("order", $"{at}"))];
        private readonly Dictionary<GrainId, ModelObject> models = [];
        private readonly HashSet<string> built = [];
        private readonly List<Running> versions = [];

        /// <summary>Returns how many states the queries have found.</summary>
        public async Task<int> RunAsync()
        {
            // A query of a copy that is not built times out at once.
            Time.AutoAdvanceAmount = TimeSpan.FromMinutes(1);
            versions.AddRange(Start(first), Start(second));
            RequireSharedCopies();

            // The first version has been in use before the deployment.
            await BuildAsync(versions[0]);
            foreach (var grain in grains)
            {
                await WriteAsync(versions[0], grain);
            }

            var matches = 0;
            for (var turn = 1; turn <= Turns; turn++)
            {
                await WriteAsync(versions[turn % 2], grains[random.Next(grains.Length)]);
                if (turn == Turns / 2 || random.Next(5) == 0)
                {
                    await BuildAsync(versions[turn == Turns / 2 ? 1 : random.Next(2)]);
                }

                matches += await QueryAsync(versions[random.Next(2)]);
            }

            // The fingerprints have kept the versions apart, and no check of the entries had to.
            Assert.All(versions.SelectMany(static one => one.Added), static index => Assert.Equal(0, index.Current.Number));
            return matches;
        }

        private Running Start(StateVersion version)
        {
            var access = Create<StateAccess>(typeof(StateAccess<>), [version.State]);
            var indexes = version.Selectors.Take(TrackedIndex.MaxOfBatch).Select(selector =>
                Create<Index>(typeof(Index<,,>), [version.Grain, version.State, selector.Method.ReturnType], selector)).ToArray();
            var silo = Version(silo =>
            {
                new VersionBinder(StateVersion.ResolverOf(version.State.Assembly)).AddTo(silo);
                Array.ForEach(indexes, index => index.AddTo(silo));
            });
            var running = new Running(version, silo, access, indexes);
            Assert.All(running.Added, static index => Assert.Null(index.Fingerprint.Failure));
            return running;

            static T Create<T>(Type generic, Type[] types, params object[] arguments) =>
                (T)Activator.CreateInstance(generic.MakeGenericType(types), arguments)!;
        }

        // A change of other members must not cost a build.
        private void RequireSharedCopies()
        {
            foreach (var (one, other) in versions[0].Indexes.Join(versions[1].Indexes, NameOf, NameOf, ValueTuple.Create))
            {
                if (one.Selector.Path is [{ Kind: not MemberKind.Status } member] && other.Selector.Path[0] == member)
                {
                    Assert.Equal(one.CopyIn(versions[0].Silo), other.CopyIn(versions[1].Silo));
                }
            }

            static string NameOf(Index index) => index.Selector.Name;
        }

        private async Task BuildAsync(Running running)
        {
            Assert.Null(await KeepUpAsync(running.Silo));
            built.UnionWith(running.Indexes.Select(index => index.CopyIn(running.Silo)));
        }

        // Each change has its own write, because one that both removes and adds an item may be refused.
        private async Task WriteAsync(Running running, GrainId grain)
        {
            for (var writes = random.Next(1, 5); writes > 0; writes--)
            {
                await ChangeAsync(running, grain);
            }
        }

        private async Task ChangeAsync(Running running, GrainId grain)
        {
            var version = running.Version;
            var changed = models.GetValueOrDefault(grain)?.Copy() ?? new();
            try
            {
                await running.Access.ChangeAsync(running.Silo, grain, state =>
                {
                    changed.Check(version, state, $"{grain}");
                    changed.Change(version, state, random);
                });
            }
            catch (MultiDcRejectedException refusal) when (MayRefuse(refusal))
            {
                return;
            }

            changed.NoteWrite(version, version.StateMembers);
            models[grain] = changed;
        }

        private bool MayRefuse(MultiDcRejectedException refusal) => !first.Statuses.SequenceEqual(second.Statuses)
            && refusal.Message.Contains("an enum whose numbers have changed", StringComparison.Ordinal);

        private async Task<int> QueryAsync(Running running)
        {
            Dictionary<GrainId, object> states = [];
            foreach (var (grain, model) in models)
            {
                states[grain] = await running.Access.ReadAsync(running.Silo, grain);
                model.Check(running.Version, states[grain], $"{grain}");
            }

            var matches = 0;
            foreach (var index in running.Indexes)
            {
                if (built.Contains(index.CopyIn(running.Silo)))
                {
                    matches += await index.RequireExactAsync(running.Silo, states);
                }
                else
                {
                    var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => index.RequireExactAsync(running.Silo, states));
                    Assert.Equal(RejectionReason.NotReady, refusal.Reason);
                }
            }

            return matches;
        }
    }

    private sealed record Running(StateVersion Version, IServiceProvider Silo, StateAccess Access, Index[] Indexes)
    {
        public IReadOnlyList<AddedIndex> Added => Silo.GetRequiredService<GrainIndexes>().All;
    }

    private abstract class StateAccess
    {
        public abstract Task<object> ReadAsync(IServiceProvider silo, GrainId grain);

        public abstract Task ChangeAsync(IServiceProvider silo, GrainId grain, Action<object> change);
    }

    private sealed class StateAccess<TState> : StateAccess
    {
        public override async Task<object> ReadAsync(IServiceProvider silo, GrainId grain) => (await LoadAsync(silo, grain)).State!;

        public override async Task ChangeAsync(IServiceProvider silo, GrainId grain, Action<object> change)
        {
            var stored = await LoadAsync(silo, grain);
            change(stored.State!);
            await silo.Storage().WriteStateAsync("state", grain, stored);
        }

        private static async Task<GrainState<TState>> LoadAsync(IServiceProvider silo, GrainId grain)
        {
            var stored = new GrainState<TState>();
            await silo.Storage().ReadStateAsync("state", grain, stored);
            return stored;
        }
    }

    private abstract class Index(SelectorSpec selector)
    {
        public SelectorSpec Selector => selector;

        public abstract void AddTo(ISiloBuilder silo);

        public string CopyIn(IServiceProvider silo) =>
            silo.GetRequiredService<GrainIndexes>().All.Single(one => one.Declared.Id == $"{selector.Name}.1").Definition.Keys.Id;

        /// <summary>Compares a range and each value with the states as this version reads them. Returns how many have a value.</summary>
        public abstract Task<int> RequireExactAsync(IServiceProvider silo, Dictionary<GrainId, object> states);
    }

    private sealed class Index<TGrain, TState, TValue> : Index
    {
        private readonly Func<TState, TValue?> select;
        private readonly GrainIndex<TGrain, TState, TValue> index;

        public Index(SelectorSpec selector)
            : base(selector)
        {
            select = selector.Method.CreateDelegate<Func<TState, TValue?>>();
            index = new(selector.Name, select);
        }

        public override void AddTo(ISiloBuilder silo) => silo.AddMultiDcGrainIndex(index);

        public override async Task<int> RequireExactAsync(IServiceProvider silo, Dictionary<GrainId, object> states)
        {
            var queries = silo.GetRequiredService<IGrainQueries>();
            var all = states.Select(one => (Id: one.Key, Value: select((TState)one.Value))).Where(static one => one.Value is not null)
                .ToArray();
            Assert.Equal(all.Select(static one => one.Id).Order(), await IdsOfAsync(queries.FindRangeAsync(index, default, default)));
            foreach (var same in all.GroupBy(static one => one.Value!, static one => one.Id))
            {
                Assert.Equal(same.Order(), await IdsOfAsync(queries.FindAsync(index, same.Key)));
            }

            return all.Length;
        }

        private static ValueTask<GrainId[]> IdsOfAsync(IAsyncEnumerable<StoredGrain<TState>> found) =>
            found.Select(static one => one.Id).Order().ToArrayAsync();
    }
}
