using MultiDc.Comparison.Latency;

namespace MultiDc.Comparison.Tests;

public sealed class LatencyTests
{
    [Fact]
    public void The_table_pools_the_turns_of_each_datacenter_and_compares_them_with_etcd_there()
    {
        using var output = new StringWriter();
        LatencyTable.Write(
            output,
            [
                new("dc2", "multidc", "put", [70], 0),
                new("dc1", "multidc", "put", [90, 60], 1),
                new("dc1", "multidc", "put", [66], 0),
                new("dc1", "etcd", "put", [60], 0),
                new("dc2", "etcd", "put", [140], 0),
                new("dc1", "multidc", "lock", [.. Enumerable.Range(1, 200).Select(static each => (double)each)], 0),
                new("dc2", "multidc", "lock", [], 2),
                new("dc1", "multidc", "cached", [0.0214, 65.04], 0),
            ]);
        Assert.Equal(
            """
            | workload | system | dc1 p50 ms | dc2 p50 ms | dc1 p99 ms | dc2 p99 ms | operations | failures |
            |---|---|---|---|---|---|---|---|
            | put | etcd | 60.0 | 140.0 | 60.0 | 140.0 | 2 | 0 |
            | put | multidc | 66.0 **×1.10** | 70.0 **×0.50** | 90.0 **×1.50** | 70.0 **×0.50** | 4 | 1 |
            | lock | multidc | 100.0 | – | 198.0 | – | 200 | 2 |
            | cached | multidc | 0.021 | – | 65.0 | – | 2 | 0 |

            """,
            output.ToString());
    }
}
