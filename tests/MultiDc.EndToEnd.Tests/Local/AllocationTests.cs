using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>
/// What memory costs shows as pauses long after it was spent, so there are ceilings: about half as much again as was measured when they were set. What is
/// allocated per operation hardly depends on how fast the machine is, but on how many operations travel together, hence on the number of clients.
/// </summary>
[Collection(SmallSystemTests.Name)]
[Trait("Group", "scenarios")]
public sealed class AllocationTests(SmallSystem system, ITestOutputHelper output)
{
    private const double MaxBytesPerPut = 16_000;
    private const double MaxBytesPerGet = 5_000;
    private const double MaxClientBytes = 5_500;
    private const int Attempts = 3;

    [Fact]
    public async Task Puts_and_gets_of_64_clients_allocate_no_more_than_the_ceiling_over_all_silos()
    {
        var local = await system.UseAsync(output);
        foreach (var (workload, ceiling) in new[] { ("put", MaxBytesPerPut), ("get", MaxBytesPerGet) })
        {
            // While a machine stands still, what silos do by themselves goes on, and hardly an operation: then it is measured again.
            var (servers, client) = await MeasureAsync(local, workload);
            for (var attempt = 1; attempt < Attempts && (servers > ceiling || client > MaxClientBytes); attempt++)
            {
                (servers, client) = await MeasureAsync(local, workload);
            }

            Assert.InRange(servers, 1, ceiling);
            Assert.InRange(client, 1, MaxClientBytes);
        }
    }

    private static async Task<(double Servers, double Client)> MeasureAsync(LocalDatacenters local, string workload)
    {
        // The gets read what the puts have loaded.
        string[] load = workload == "get" ? ["--no-load"] : [];
        var report = JsonSerializer.Deserialize<JsonElement>(await local.DoAsync(
            ["multidc", "dc1", "bench", workload, "--clients", "64", "--warm-up", "4", "--seconds", "5", "--json", .. load]));
        Assert.Equal(3, report.GetProperty("servers").GetProperty("processes").GetInt32());
        return (BytesOf("servers"), BytesOf("client"));

        double BytesOf(string part) => report.GetProperty(part).GetProperty("allocatedBytesPerOperation").GetDouble();
    }
}
