using MultiDc.Grains;

namespace MultiDc.Server.Serving;

/// <summary>The answers to one bundle that its client has not got yet. Any thread may use it.</summary>
/// <param name="parts">The number of parts, at least one.</param>
internal sealed class BundleAnswers(int parts)
{
    /// <summary>When so many bytes were read, further reads get no result. A reply is one message, and delays those behind it.</summary>
    public const long MaxReadBytes = 1024 * 1024;

    private readonly Lock access = new();
    private readonly List<PartAnswer> ready = new(parts);
    private readonly TaskCompletionSource all = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource some = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int open = parts;
    private long readBytes;

    /// <summary>Completed when there is an answer to take.</summary>
    public Task Some => Volatile.Read(ref some).Task;

    /// <summary>Completed when all parts are answered.</summary>
    public Task All => all.Task;

    /// <summary>Adds the answer to a part when its call has ended. Never throws.</summary>
    /// <param name="part">The position of the part.</param>
    /// <param name="call">Returns the replica's reply, or another silo's answer.</param>
    public async Task AddAsync(int part, Task<object?> call)
    {
        PartAnswer answer;
        try
        {
            var reply = await call.ConfigureAwait(false);
            answer = reply switch
            {
                WriteManyReply writes => new(part, Writes: writes.Results),
                PartAnswer forwarded => forwarded with { Part = part },
                _ => new(part, Reads: ((ReadManyReply)reply!).Results),
            };
        }
        catch (Exception exception)
        {
            answer = new(part, Failure: exception.Message);
        }

        var bytes = answer.Reads?.Sum(static read => read is ReadServed { Entry: { } one } ? (long)one.Key.Length + one.Value.Length : 0);
        lock (access)
        {
            ready.Add(bytes > 0 && readBytes >= MaxReadBytes ? new(part, Reads: []) : answer);
            readBytes += bytes ?? 0;
            if (--open == 0)
            {
                all.SetResult();
            }

            some.TrySetResult();
        }
    }

    /// <summary>Takes the answers that have come.</summary>
    public (PartAnswer[] Answers, bool AreLast) Take()
    {
        lock (access)
        {
            PartAnswer[] taken = [.. ready];
            ready.Clear();
            some = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return (taken, open == 0);
        }
    }
}
