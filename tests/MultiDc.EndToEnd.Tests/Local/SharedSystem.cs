using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>A system that tests use one after the other. It gets the options of <c>local.sh up</c>.</summary>
public abstract class SharedSystem(params string[] options) : IAsyncLifetime
{
    private readonly LocalDatacenters local = new(null);

    public Task InitializeAsync() => local.DoAsync(["up", "--no-build", .. options]);

    public async Task DisposeAsync()
    {
        local.Output = null;
        await local.DisposeAsync();
    }

    /// <summary>Starts whatever an earlier test has killed, and waits until all replicas run.</summary>
    internal async Task<LocalDatacenters> UseAsync(ITestOutputHelper output)
    {
        local.Output = output;
        foreach (var datacenter in new[] { "dc1", "dc2", "dc3" })
        {
            await local.DoAsync("start-dc", datacenter);
        }

        await local.DoAsync("multidc", "dc1", "status", "--wait", "safe", "--timeout", "120");
        return local;
    }
}
