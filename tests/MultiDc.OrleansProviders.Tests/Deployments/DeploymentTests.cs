using System.Reflection;
using MultiDc.Seeding;
using Orleans.Storage;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>Two generated versions of a state class write alternately, and each read is compared with a model.</summary>
[Trait("Tier", "quick")]
public sealed class DeploymentTests(ITestOutputHelper output) : ProviderTests
{
    private const int Seeds = 100;
    private const int Turns = 10;

    private readonly StateVersion[] versions = new StateVersion[2];
    private ModelObject model = new();
    private int accepted;
    private int refused;

    [Fact]
    public async Task No_stored_value_is_lost_while_two_versions_write_alternately()
    {
        IGrainStorage[] storages = [StorageOf(0), StorageOf(1)];
        var takeTurn = typeof(DeploymentTests).GetMethod(nameof(TakeTurnAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;
        for (var seed = TestSeed.First; seed < TestSeed.First + Seeds; seed++)
        {
            var random = new Random(unchecked((int)seed));
            versions[0] = StateVersion.First($"Shop{seed}", random);
            versions[1] = versions[0].Next(random);
            model = new();
            output.WriteLine($"Seed {seed}: {string.Join(", ", versions[1].Changes)}");
            for (var turn = 0; turn < Turns; turn++)
            {
                var version = versions[turn % 2];
                await (Task)takeTurn.MakeGenericMethod(version.State).Invoke(this, [storages[turn % 2], version, $"{seed}", random])!;
            }
        }

        output.WriteLine($"{accepted} writes were accepted, and {refused} refused.");
        Assert.True(accepted > 10 * refused, $"{refused} writes were refused.");
    }

    private IGrainStorage StorageOf(int index) =>
        Silo(silo => new VersionBinder(name => versions[index].Resolve(name)).AddTo(silo.AddMultiDcGrainStorageAsDefault())).Storage();

    private async Task TakeTurnAsync<T>(IGrainStorage storage, StateVersion version, string name, Random random)
    {
        var state = new GrainState<T>();
        await storage.ReadStateAsync(name, Given.Ada, state);
        model.Check(version, state.State!, $"Seed {name}: State");
        for (var writes = random.Next(1, 5); writes > 0; writes--)
        {
            var changed = model.Copy();
            changed.Change(version, state.State!, random);
            try
            {
                await storage.WriteStateAsync(name, Given.Ada, state);
            }
            catch (MultiDcRejectedException refusal) when (!versions[0].Statuses.SequenceEqual(versions[1].Statuses)
                && refusal.Message.Contains("an enum whose numbers have changed", StringComparison.Ordinal))
            {
                // Nothing tells whether an unknown member holds that enum. No other refusal is allowed.
                refused++;
                return;
            }

            accepted++;
            model = changed;
            model.NoteWrite(version, version.StateMembers);
        }
    }
}
