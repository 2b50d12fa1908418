using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Server.Access;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Access;

/// <summary>A system that serves all the time, while its silos begin to check rights.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class AccessChangeOverTests(AccessCluster shared, ITestOutputHelper output)
{
    /// <summary>
    /// The user has the right for a part of the keys only, because that takes the most checks. The way back has the same neighbours: silos
    /// of one step always work beside those of the next.
    /// </summary>
    [Fact]
    public async Task Silos_begin_to_check_rights_one_by_one_and_no_write_fails()
    {
        await using var cluster = await shared.StartAsync(AccessMode.Off, ["dc1", "dc2", "dc3"], silosPerDatacenter: 1);
        await cluster.WaitUntilAllRunAsync();
        var role = new AccessRole("seller", "default", "eu/", AccessRight.Write);
        using var stopping = new CancellationTokenSource();
        var writing = WriteAsync(shared.ClientOf(cluster, role.User), stopping);
        await RestartAllAsync(cluster, AccessMode.Report);
        await AccessCluster.GrantAsync(cluster, role);
        await RestartAllAsync(cluster, AccessMode.Enforce);
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<Rejected>(
            await shared.ClientOf(cluster, role.User).PutAsync("default", "us/1", "1")).Reason);
        await stopping.CancelAsync();
        var (applied, others) = await writing;
        output.WriteLine($"{applied} writes applied");
        Assert.Equal([], others);
        Assert.True(applied > 0);
    }

    private async Task RestartAllAsync(MultiDcTestCluster cluster, AccessMode mode)
    {
        foreach (var silo in cluster.Silos)
        {
            output.WriteLine($"{DateTime.Now:HH:mm:ss} {silo.Name}: {mode}");
            silo.Configuration = options => options.Access.Mode = mode;
            await silo.StopAsync();
            await silo.StartAsync();
            await cluster.WaitUntilAllRunAsync();
        }
    }

    private static async Task<(int Applied, List<WriteResult> Others)> WriteAsync(IMultiDcClient client, CancellationTokenSource stopping)
    {
        var (applied, others) = (0, new List<WriteResult>());
        while (!stopping.IsCancellationRequested)
        {
            var result = await client.PutAsync("default", $"eu/{applied % 10}", $"{applied}");
            if (result is Applied)
            {
                applied++;
            }
            else
            {
                others.Add(result);
            }

            // Without a pause, the writes take the processors from the silo that starts.
            await Task.Delay(10);
        }

        return (applied, others);
    }
}
