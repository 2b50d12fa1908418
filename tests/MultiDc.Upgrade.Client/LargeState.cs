using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using Orleans.Storage;

namespace MultiDc.Upgrade.Client;

/// <summary>A grain state that is too large for one value, and is therefore stored in parts.</summary>
internal static class LargeState
{
    private const int Bytes = 1_200_000;

    private static readonly GrainId Album = GrainId.Create("album", "ada");

    /// <summary>Checks every byte that the previous round wrote, and then writes the state of this round.</summary>
    public static async Task AdvanceAsync(IMultiDcClient client, string keyspace, int round)
    {
        await StoredValues.UntilKnownAsync(client, keyspace);
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=shop"]);
        builder.Services.AddSingleton(client);
        builder.UseOrleans(silo => silo.UseLocalhostClustering().AddMultiDcGrainStorageAsDefault(options => options.Keyspace = keyspace));
        using var host = builder.Build();
        var storage = host.Services.GetRequiredKeyedService<IGrainStorage>("Default");

        var state = new GrainState<List<string>>([]);
        await storage.ReadStateAsync("photos", Album, state);
        if (!state.State!.SequenceEqual(ContentOf(round - 1)))
        {
            throw new InvalidOperationException($"violation: the large state in {keyspace} is not the one that round {round - 1} wrote");
        }

        state.State = ContentOf(round);
        await storage.WriteStateAsync("photos", Album, state);
    }

    private static List<string> ContentOf(int round) => round == 0 ? [] : [new Random(round).GetHexString(Bytes)];
}
