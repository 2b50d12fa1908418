namespace MultiDc.SignalR.Tests.Support;

/// <summary>Sends numbered texts to a group until it is stopped, or its silo is killed.</summary>
internal sealed class Ticker
{
    private readonly string name;
    private volatile bool isStopped;
    private int count;

    public Ticker(string name, IServiceProvider silo, string group)
    {
        this.name = name;
        Running = RunAsync(silo.GetRequiredService<IHubContext<ChatHub>>().Clients.Group(group));
    }

    /// <summary>Fails when its silo is killed.</summary>
    public Task Running { get; }

    /// <summary>A text that has not been sent yet.</summary>
    public string Coming => $"{name} {Volatile.Read(ref count) + 1}";

    /// <summary>Returns the last text.</summary>
    public async Task<string> StopAsync()
    {
        isStopped = true;
        await Running;
        return $"{name} {count - 1}";
    }

    /// <summary>The texts of this ticker must be consecutive.</summary>
    public void AssertUnbroken(IEnumerable<string> texts)
    {
        int[] numbers = [.. from text in texts let words = text.Split(' ') where words[0] == name select int.Parse(words[1])];
        Assert.NotEmpty(numbers);
        Assert.True(
            numbers.SequenceEqual(Enumerable.Range(numbers[0], numbers.Length)),
            $"violation: a connection got these texts of {name}: {string.Join(' ', numbers)}");
    }

    private async Task RunAsync(IClientProxy group)
    {
        for (; !isStopped; Interlocked.Increment(ref count))
        {
            await group.SendAsync("text", $"{name} {count}");
            await Task.Delay(20);
        }
    }
}
