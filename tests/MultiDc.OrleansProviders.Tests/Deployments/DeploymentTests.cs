using System.Reflection;
using MultiDc.Seeding;
using Newtonsoft.Json;
using Orleans.Serialization.Serializers;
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
    private bool usesBinary;
    private int accepted;
    private int binary;
    private int refused;

    private bool HasChangedEnum => !versions[0].Statuses.SequenceEqual(versions[1].Statuses);

    private bool HasChangedMembers => !KeysOf(versions[0]).SetEquals(KeysOf(versions[1]));

    [Theory]
    [InlineData(GrainStateFormat.Json, GrainStateFormat.Json)]
    [InlineData(GrainStateFormat.Binary, GrainStateFormat.Binary)]
    [InlineData(GrainStateFormat.Json, GrainStateFormat.Binary)]
    public async Task No_stored_value_is_lost_while_two_versions_write_alternately(GrainStateFormat first, GrainStateFormat second)
    {
        usesBinary = second == GrainStateFormat.Binary;
        IGrainStorage[] storages = [StorageOf(0, first), StorageOf(1, second)];
        var takeTurn = typeof(DeploymentTests).GetMethod(nameof(TakeTurnAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;
        for (var seed = TestSeed.First; seed < TestSeed.First + Seeds; seed++)
        {
            var random = new Random(unchecked((int)seed));
            versions[0] = StateVersion.First($"Shop{seed}", random, hasIds: usesBinary);
            versions[1] = versions[0].Next(random);
            model = new();
            output.WriteLine($"Seed {seed}: {string.Join(", ", versions[1].Changes)}");
            for (var turn = 0; turn < Turns; turn++)
            {
                var version = versions[turn % 2];
                await (Task)takeTurn.MakeGenericMethod(version.State).Invoke(this, [storages[turn % 2], version, $"{seed}", random])!;
            }
        }

        output.WriteLine($"{accepted} writes were accepted, {binary} of them in the binary format, and {refused} refused.");
        Assert.True(accepted > 10 * refused, $"{refused} writes were refused.");
        Assert.Equal(usesBinary, binary > accepted / 10);
    }

    private static HashSet<int> KeysOf(StateVersion version) =>
        [.. version.StateMembers.Concat(version.ItemMembers).Select(static member => member.Key)];

    private bool IsDocumented(string refusal)
    {
        // Nothing tells whether an unknown member holds that enum.
        if (refusal.Contains("an enum whose numbers have changed", StringComparison.Ordinal))
        {
            return HasChangedEnum;
        }

        // Half of an emoji needs JSON, which cannot hold the unknown members of a binary state.
        return usesBinary && HasChangedMembers && refusal.Contains("no longer fits the binary format", StringComparison.Ordinal);
    }

    private IGrainStorage StorageOf(int index, GrainStateFormat format) => Silo(silo =>
    {
        silo.AddMultiDcGrainStorageAsDefault(options => options.StateFormat = format);
        silo.Services.AddSingleton<ISpecializableCodec, VersionCodecs>();
        new VersionBinder(name => versions[index].Resolve(name)).AddTo(silo);
    }).Storage();

    private async Task TakeTurnAsync<T>(IGrainStorage storage, StateVersion version, string name, Random random)
    {
        var state = new GrainState<T>();
        try
        {
            await storage.ReadStateAsync(name, Given.Ada, state);
        }
        catch (JsonSerializationException failure) when (usesBinary && HasChangedEnum && HasChangedMembers
            && failure.Message.Contains("both its members and the numbers of an enum", StringComparison.Ordinal))
        {
            // The other version checks in its next turn that the state is intact.
            refused++;
            return;
        }

        model.Check(version, state.State!, $"Seed {name}: State");
        for (var writes = random.Next(1, 5); writes > 0; writes--)
        {
            var changed = model.Copy();
            changed.Change(version, state.State!, random);
            try
            {
                await storage.WriteStateAsync(name, Given.Ada, state);
            }
            catch (MultiDcRejectedException refusal) when (IsDocumented(refusal.Message))
            {
                refused++;
                return;
            }

            accepted++;
            binary += (await Keyspace.GetEntryAsync($"default/state/{{cart/ada}}/{name}"))!.Value.Span.StartsWith("1:#orleans"u8) ? 1 : 0;
            model = changed;
            model.NoteWrite(version, version.StateMembers);
        }
    }
}
