namespace MultiDc.TestingHost;

/// <summary>What happens to one write of a client of <see cref="InMemoryMultiDc"/>.</summary>
public sealed class WriteFault
{
    private readonly Func<Func<Task<WriteResult>>, Task<WriteResult>> run;

    private WriteFault(Func<Func<Task<WriteResult>>, Task<WriteResult>> run) => this.run = run;

    /// <summary>The write is made and answered.</summary>
    public static WriteFault None { get; } = new(static send => send());

    /// <summary>The write is made, but the caller gets <see cref="Unknown"/>.</summary>
    public static WriteFault AnswerLost { get; } = new(static async send =>
    {
        await send().ConfigureAwait(false);
        return NoAnswer;
    });

    /// <summary>The write is never made, and the caller gets <see cref="Unknown"/>.</summary>
    public static WriteFault RequestLost { get; } = new(static _ => Task.FromResult(NoAnswer));

    /// <summary>The caller gets <see cref="Unknown"/>. The write is made right after the client's next write that is not late.</summary>
    public static WriteFault Late { get; } = new(static _ => Task.FromResult(NoAnswer));

    // The same for all, because a real caller cannot tell them apart either.
    private static WriteResult NoAnswer => new Unknown("no answer, as the test has asked");

    /// <summary>The write is not made, and the caller gets <see cref="Rejected"/>.</summary>
    public static WriteFault Reject(RejectionReason reason) =>
        new(_ => Task.FromResult<WriteResult>(new Rejected(reason, ClientFaults.Detail)));

    /// <summary>Runs your code in place of the write, for example to delay it, or to let another client write first.</summary>
    /// <param name="run">Gets a function that makes the write. Returns what the caller gets.</param>
    public static WriteFault Custom(Func<Func<Task<WriteResult>>, Task<WriteResult>> run) =>
        new(run ?? throw new ArgumentNullException(nameof(run)));

    internal Task<WriteResult> RunAsync(Func<Task<WriteResult>> send) => run(send);
}
