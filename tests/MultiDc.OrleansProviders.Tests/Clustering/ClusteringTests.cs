using System.Text.Json;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Clustering;

/// <summary>Gives each test the table of cluster <c>eu</c>, initialized.</summary>
public abstract class ClusteringTests : ProviderTests, IAsyncLifetime
{
    protected ClusteringTests() => Table = TableOf("eu");

    protected IMembershipTable Table { get; }

    public Task InitializeAsync() => Table.InitializeMembershipTableAsync(true);

    public Task DisposeAsync() => Task.CompletedTask;

    internal static MembershipEntry Row(int number, SiloStatus status = SiloStatus.Active, int generation = 7) => new()
    {
        SiloAddress = Address(number, generation),
        Status = status,
        ProxyPort = 3000 + number,
        HostName = $"host-{number}",
        SiloName = $"silo-{number}",
        RoleName = "web",
        UpdateZone = 2,
        FaultZone = 3,
        StartTime = Noon.AddHours(-1),
        IAmAliveTime = Noon.AddMinutes(-2),
        SuspectTimes = [Tuple.Create(Address(99), Noon.AddMinutes(-1))],
    };

    protected static string TextOf(MembershipEntry row) => JsonSerializer.Serialize(row);

    /// <summary>All that a table shows: rows, version and ETags.</summary>
    protected static string TextOf(MembershipTableData data) => $"{data.Version.Version} {data.Version.VersionEtag} "
        + string.Join(' ', data.Members.Select(static row => $"{TextOf(row.Item1)} {row.Item2}").Order(StringComparer.Ordinal));

    protected IMembershipTable TableOf(string clusterId) =>
        Silo(static silo => silo.UseMultiDcClustering(), $"Orleans:ClusterId={clusterId}").GetRequiredService<IMembershipTable>();

    protected async Task<string> TextAsync() => TextOf(await Table.ReadAllAsync());

    protected async Task<MembershipTableData> InsertAsync(params MembershipEntry[] rows)
    {
        foreach (var row in rows)
        {
            Assert.True(await Table.InsertRowAsync(row, (await Table.ReadAllAsync()).Version.Next()));
        }

        return await Table.ReadAllAsync();
    }

    protected Task<bool> UpdateAsync(MembershipEntry row, MembershipTableData read) =>
        Table.UpdateRowAsync(row, read.TryGet(row.SiloAddress)!.Item2, read.Version.Next());
}
