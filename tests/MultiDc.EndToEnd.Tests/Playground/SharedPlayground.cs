namespace MultiDc.EndToEnd.Tests.Playground;

/// <summary>A playground on ports of its own, which starts when the first test needs it. At the end it is told to stop.</summary>
public sealed class SharedPlayground : IAsyncLifetime
{
    // Above the ports that pages name, and below those of TestPorts.
    private readonly Lazy<Task<RunningPlayground>> started = new(static () => RunningPlayground.StartAsync([], "--port", "30040"));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (started.IsValueCreated)
        {
            await using var playground = await started.Value;
            var children = playground.FindChildren();

            // As Ctrl-C. But SIGINT is ignored if a shell runs the tests in the background.
            (await playground.EndAsync("TERM")).EnsureSuccess();

            Assert.DoesNotContain(children, RunningPlayground.Runs);
            Assert.False(Directory.Exists(playground.Folder));
        }
    }

    internal Task<RunningPlayground> UseAsync() => started.Value;
}
