using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Waits for the outcome of one delivery, however long its handler takes. While the reply is late, it asks the consumer for its progress.
/// It sends the delivery again only if the consumer is not working on it, and accepts the first outcome of any attempt.
/// </summary>
internal sealed class DeliveryCall(StreamLoop stream, Subscription subscription, IStreamHost host, Batch batch)
{
    private readonly List<Task<DeliveryReply>> attempts = [];
    private TimeSpan resendAt;
    private bool hasWarned;

    private Delivery Delivery => batch.Delivery;

    private TimeSpan Waited => stream.Elapsed - batch.BeganAt;

    private bool IsWanted => stream.IsRunning && !subscription.IsRemoved && subscription.Record.Epoch == Delivery.Epoch;

    public async Task<DeliveryReply> RunAsync()
    {
        var mayBeLost = false;
        Send();
        while (true)
        {
            if (await WaitForOutcomeAsync(null) is { } reply)
            {
                return reply;
            }

            if (!IsWanted)
            {
                return new(DeliveryStatus.Busy);
            }

            WarnIfStuck();
            if (mayBeLost && Waited >= resendAt)
            {
                mayBeLost = false;
                Send();
                continue;
            }

            var question = host.FindProgressAsync(Delivery);
            if (await WaitForOutcomeAsync(question) is { } late)
            {
                return late;
            }

            // A grain does not answer while it is being activated or deactivated, but a client always does.
            if (!question.IsCompleted && Delivery.Subscriber.IsClient)
            {
                return new(DeliveryStatus.Unreachable, Error: "the client does not answer");
            }

            mayBeLost = question.IsCompleted && !TryNoteProgress(await question);
        }
    }

    // The pauses double, because a delivery that only waits behind the grain's other calls looks like a lost one.
    private void Send()
    {
        resendAt = 2 * Waited;
        attempts.Add(host.DeliverAsync(Delivery));
    }

    private async Task<DeliveryReply?> WaitForOutcomeAsync(Task? other)
    {
        Task first = other is null && attempts is [var only] ? only : Task.WhenAny(attempts.Append(other).OfType<Task>());
        await first.WaitAsync(host.ProgressPeriod, stream.Provider.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        while (attempts.Find(static one => one.IsCompleted) is { } answered)
        {
            attempts.Remove(answered);
            if (await answered is var reply && (reply.Status != DeliveryStatus.Busy || attempts.Count == 0))
            {
                return reply;
            }
        }

        return null;
    }

    private bool TryNoteProgress(DeliveryProgress progress)
    {
        if (progress.Handled is not { } handled)
        {
            return false;
        }

        stream.State.NoteProgress(subscription, batch, handled, stream.Elapsed);
        return true;
    }

    private void WarnIfStuck()
    {
        if (!hasWarned && Waited >= 4 * host.ProgressPeriod)
        {
            hasWarned = true;
            stream.Provider.Logger.Stuck(Delivery.Subscriber.Consumer, stream.Name, (int)Waited.TotalSeconds, Delivery.Subscriber.Id);
        }
    }
}
