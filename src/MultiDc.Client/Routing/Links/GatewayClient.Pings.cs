using Microsoft.AspNetCore.Connections;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>Pings the gateway, and replaces a connection that has fallen silent or leads to another system.</summary>
internal sealed partial class GatewayClient
{
    // Returns when a gateway that lacked a grain answers on a new connection: it may have been upgraded, and have more grains now.
    private async Task PingAsync(GrainReferences reached)
    {
        var (ping, startedAfter) = (reached.Get<IPingGrain>(Gateway), Volatile.Read(ref closings));
        Volatile.Write(ref identifiedAfter, -1);
        using var timer = new PeriodicTimer(options.PingInterval, time);
        var lastHeard = time.GetTimestamp();
        var wasClosed = false;
        do
        {
            // This keeps the measurement recent, for the moment when a ping times out.
            cpu?.DescribeStarvation();
            var (sentAt, sentAfter, closed) = (time.GetTimestamp(), Volatile.Read(ref closings), Lost);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(closed, stopping.Token);
            try
            {
                if (Volatile.Read(ref identifiedAfter) != sentAfter)
                {
                    // This is a new connection, and the address may lead to another system than before.
                    await IdentifyAsync(reached, ended.Token).ConfigureAwait(false);
                    Volatile.Write(ref identifiedAfter, sentAfter);
                    sentAt = time.GetTimestamp();
                }
                else if (isClient || untold >= MaxUntold)
                {
                    _ = ListenAsync(reached, stopping.Token);
                }

                silence.NotePing();
                if (!await WaitForAnswerAsync(ping.PingAsync(), ended.Token).ConfigureAwait(false))
                {
                    continue;
                }

                if (!isUp && sentAfter != startedAfter && !reached.KnowsAll())
                {
                    return;
                }

                lastHeard = time.GetTimestamp();
                Answered(time.GetElapsedTime(sentAt, lastHeard), sentAfter);
                wasClosed = false;
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                if (isUp && exception is TimeoutException)
                {
                    silence.NoteTimeout(Distance);
                }

                isUp = false;
                if (closed.IsCancellationRequested && !wasClosed)
                {
                    wasClosed = true;
                    continue;
                }

                // The gateway may have greeted this client, and then closed the connection instead of answering.
                var isRefused = RoundTripTime is null && closed.IsCancellationRequested && exception is OperationCanceledException;
                var trouble = TroubleOf(isRefused ? new ConnectionAbortedException() : exception);
                if (trouble.IsMistake)
                {
                    // The name is resolved again only after its address has failed.
                    address.MoveOn();
                    Report(trouble);
                    Renew();
                    await PauseAsync(trouble, stopping.Token).ConfigureAwait(false);
                    continue;
                }

                Report(trouble);
                if (connections.IsEmpty)
                {
                    address.MoveOn();
                }
                else if (time.GetElapsedTime(lastHeard) >= options.RenewAfter && !IsOnlySlow(exception))
                {
                    lastHeard = time.GetTimestamp();
                    Renew();
                }
            }
        }
        while (await timer.WaitForNextTickAsync(stopping.Token).ConfigureAwait(false));
    }

    // The answer may wait behind other data, so the timeout counts from the last bytes received. False if Orleans has stopped waiting for
    // the answer although bytes still arrive.
    private async Task<bool> WaitForAnswerAsync(Task ping, CancellationToken cancellationToken)
    {
        var left = options.PingTimeout;
        while (true)
        {
            try
            {
                await ping.WaitAsync(left, time, cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (TimeoutException) when ((left = options.PingTimeout - silence.Length) > TimeSpan.Zero)
            {
                if (ping.IsFaulted)
                {
                    return false;
                }
            }
        }
    }

    // A gateway that answers with errors sends bytes too, but another silo behind its address may do better.
    private bool IsOnlySlow(Exception failure) => failure is TimeoutException && silence.Length < options.RenewAfter;

    private async Task IdentifyAsync(GrainReferences reached, CancellationToken cancellationToken)
    {
        LinkTrouble? trouble = null;
        try
        {
            trouble = await probe.AskAsync(reached, Gateway, options.PingTimeout, time, cancellationToken).ConfigureAwait(false);
            untold = 0;
        }
        catch (Exception exception) when (exception is not (TimeoutException or OperationCanceledException) && ++untold >= MaxUntold)
        {
            // The gateway may send the question to a silo that has just stopped. The ping shows whether it answers.
            LogNotTold(logger, Gateway, Datacenter, exception.Message);
        }

        references = trouble is null ? reached : null;
        if (trouble is { } other)
        {
            throw new OtherSystemException(other);
        }
    }

    // The ping alone decides whether the gateway answers. But until it has told its system, what an earlier connection has told would stay.
    private async Task ListenAsync(GrainReferences reached, CancellationToken cancellationToken)
    {
        try
        {
            // A silo that was starting may learn its system only now.
            if (await probe.AskAsync(reached, Gateway, options.PingTimeout, time, cancellationToken).ConfigureAwait(false) is not null)
            {
                Volatile.Write(ref identifiedAfter, -1);
            }

            untold = 0;
        }
        catch (Exception exception)
        {
            LogNotTold(logger, Gateway, Datacenter, exception.Message);
        }
    }

    private void Answered(TimeSpan roundTrip, long sentAfter)
    {
        Volatile.Write(ref answeredAt, time.GetTimestamp());
        silence.NoteAnswer(Distance);
        leastRoundTrip.Add(roundTrip);
        var before = Volatile.Read(ref roundTripTicks);
        Volatile.Write(ref roundTripTicks, Math.Max(1, before == 0 ? roundTrip.Ticks : ((7 * before) + roundTrip.Ticks) / 8));
        lock (stateGate)
        {
            if (closings != sentAfter)
            {
                // The answer may have come over a connection that is closed by now. It says nothing about the current one.
                return;
            }

            hasAnswered = true;
            if (isUp)
            {
                return;
            }

            isUp = true;
        }

        firstAnswer.TrySetResult();
        address.Works();
        clientLoggers.TakeTrouble();
        lastTrouble = null;
        refusal = null;
        report(null);
    }
}
