using MultiDc.Grains;

namespace MultiDc.Server.Pump;

/// <summary>
/// A short time in which a leader begins no change of keys, so that a backup or a snapshot finds a <see cref="Cut"/>. It is only in
/// memory, and nothing relies on it: the looks are the proof. Any thread may use it.
/// </summary>
internal sealed class WritePause(TimeProvider time)
{
    private readonly Lock access = new();
    private volatile Span? last;

    public bool IsOn => Left > TimeSpan.Zero;

    /// <summary>The time after which it ends by itself. Zero or less if it is not on.</summary>
    public TimeSpan Left => last is { } span && !span.Ended.Task.IsCompleted ? span.Length - time.GetElapsedTime(span.BegunAt) : default;

    /// <summary>Completes if it is ended early.</summary>
    public Task Ended => last?.Ended.Task ?? Task.CompletedTask;

    /// <summary>Does what a step of a cut asks for. A look changes nothing.</summary>
    public void Take(ScanRequest step)
    {
        switch (step.Cut)
        {
            case CutStep.Pause:
                Begin();
                break;
            case CutStep.Prolong:
                Prolong();
                break;
            case CutStep.Resume:
                End();
                break;
        }
    }

    /// <summary>Adds to a look whether the pause is on, or how long the leader still rests from the last one.</summary>
    public ScanReply AddTo(ScanReply look)
    {
        lock (access)
        {
            var isOn = IsOn;
            return look with { IsPaused = isOn, RestsFor = isOn ? TimeSpan.Zero : FindTimeUntilNext() };
        }
    }

    /// <summary>Begins a pause, unless one is on or has just ended.</summary>
    public void Begin()
    {
        lock (access)
        {
            if (FindTimeUntilNext() == TimeSpan.Zero)
            {
                last = new(time.GetTimestamp(), Cut.MaxPause, new(TaskCreationOptions.RunContinuationsAsynchronously));
            }
        }
    }

    /// <summary>Lets a pause that is on last as long as a new one, within the limit.</summary>
    public void Prolong()
    {
        lock (access)
        {
            if (IsOn && last is { } span && time.GetElapsedTime(span.BegunAt) + Cut.MaxPause is var length)
            {
                last = span with { Length = length < Cut.MaxProlongedPause ? length : Cut.MaxProlongedPause };
            }
        }
    }

    public void End()
    {
        lock (access)
        {
            if (IsOn && last is { } span)
            {
                last = span with { Length = time.GetElapsedTime(span.BegunAt) };
                span.Ended.SetResult();
            }
        }
    }

    private TimeSpan FindTimeUntilNext()
    {
        if (last is not { } span)
        {
            return TimeSpan.Zero;
        }

        var left = (span.Length * (1 + Cut.RestsOfPause)) - time.GetElapsedTime(span.BegunAt);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private sealed record Span(long BegunAt, TimeSpan Length, TaskCompletionSource Ended);
}
