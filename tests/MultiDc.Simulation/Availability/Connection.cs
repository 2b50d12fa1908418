namespace MultiDc.Simulation.Availability;

/// <summary>A TCP connection that carries grain calls from a machine to a silo.</summary>
internal sealed class Connection : IDisposable
{
    /// <summary>The approximate size of an Orleans message without keys, values or frames.</summary>
    public const int HeaderBytes = 150;

    private readonly TcpStream requests;
    private readonly TcpStream replies;
    private readonly CancellationTokenSource closed = new();

    public Connection(AvailabilityWorld world, Machine from, Machine to, Action hear)
    {
        requests = new(world, from, to, IsBlocked);
        replies = new(world, to, from, IsBlocked) { Progressed = hear };
        Lost = closed.Token;

        bool IsBlocked() => world.Blocks?.Invoke(from, to) == true;
    }

    public CancellationToken Lost { get; }

    public TimeSpan LastHeard => replies.LastProgress;

    public void Send(long bytes, Action arrive) => requests.Send(HeaderBytes + bytes, arrive);

    /// <summary>As in Orleans, a call does not end when its connection closes. Callers watch <see cref="Lost"/>.</summary>
    public Task<T> CallAsync<T>(long bytes, Func<Task<T>> serve)
    {
        if (Lost.IsCancellationRequested)
        {
            return Task.FromException<T>(new IOException("the connection was refused"));
        }

        var answer = new TaskCompletionSource<T>();
        Send(bytes, () => _ = ReplyAsync(serve(), answer));
        return answer.Task;
    }

    public void Dispose()
    {
        if (!Lost.IsCancellationRequested)
        {
            requests.Close();
            replies.Close();
            closed.Cancel();
            closed.Dispose();
        }
    }

    private async Task ReplyAsync<T>(Task<T> serving, TaskCompletionSource<T> answer)
    {
        await ((Task)serving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var bytes = serving.IsCompletedSuccessfully ? ReplicaProxy.BytesOf(await serving) : 0;
        replies.Send(HeaderBytes + bytes, () => answer.SetFromTask(serving));
    }
}
