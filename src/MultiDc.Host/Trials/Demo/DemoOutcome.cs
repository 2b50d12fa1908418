using MultiDc.CommandLine.Output;
using MultiDc.Linearizability;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Demo;

/// <summary>The results of a run, for the verdict.</summary>
/// <param name="History">All operations of all clients, including the final reads.</param>
/// <param name="ReadFrom">The start of the final reads, in nanoseconds.</param>
/// <param name="Increments">The expected value of the counter.</param>
/// <param name="WritePauses">The longest pause after each kill.</param>
internal sealed record DemoOutcome(IReadOnlyList<Operation> History, long ReadFrom, int Increments, IReadOnlyList<TimeSpan> WritePauses)
{
    /// <summary>All operations on registers, with the same final reads. They are checked by themselves.</summary>
    public IReadOnlyList<Operation> RegisterHistory { get; init; } = [];

    /// <summary>The longest pause of writes to registers after each kill, in the datacenters that lived.</summary>
    public IReadOnlyList<TimeSpan> RegisterPauses { get; init; } = [];

    /// <summary>Checks the run and prints the verdict.</summary>
    /// <returns>True if there was no violation.</returns>
    public bool Judge(Action<string> say)
    {
        var judgement = Judgement.Of(History, ReadFrom);
        var lost = judgement.Durability.Lost.Count;
        var counter = CounterWorker.TotalOf(judgement.Final.GetValueOrDefault(Workload.CounterKey));
        say("");
        say($"history      {History.Count:n0} operations on {judgement.Final.Count:n0} keys: {Judgement.Count(History)}");
        say($"linearizable {(judgement.Verdict is Linearizable ? "yes, the whole history" : "NO")}");
        say(judgement.Durability.IsDurable
            ? "durable      yes, every acknowledged write is there or was overwritten by a later one"
            : $"durable      NO: {Counted.Of(lost, "key")} lost acknowledged writes");
        say($"counter      {counter:n0} of {Increments:n0} increments{(counter == Increments ? ", exactly" : ": WRONG")}");
        if (WritePauses.Count > 0)
        {
            var (p50, p99) = (Pauses.Percentile(WritePauses, 50).TotalSeconds, Pauses.Percentile(WritePauses, 99).TotalSeconds);
            say($"write pause  p50 {p50:0.00} s, p99 {p99:0.00} s over {Counted.Of(WritePauses.Count, "kill")} of the leaders' datacenter");
        }

        var registers = JudgeRegisters(say);
        foreach (var explanation in judgement.Explanations.Concat(registers.Explanations))
        {
            say(explanation);
        }

        var isKept = judgement.IsKept && counter == Increments && registers.IsKept;
        say($"VERDICT      {(judgement.IsKept && counter == Increments ? registers : judgement).InAWord(isKept)}");
        return isKept;
    }

    private Judgement JudgeRegisters(Action<string> say)
    {
        var judgement = Judgement.Of(RegisterHistory, ReadFrom);
        say($"registers    {RegisterHistory.Count:n0} operations on {judgement.Final.Count:n0} keys: {Judgement.Count(RegisterHistory)}; "
            + $"{(judgement.Verdict is Linearizable ? "" : "NOT ")}linearizable, {(judgement.Durability.IsDurable ? "" : "NOT ")}durable");
        if (RegisterPauses.Count > 0)
        {
            var (p50, p99) = (Pauses.Percentile(RegisterPauses, 50).TotalSeconds, Pauses.Percentile(RegisterPauses, 99).TotalSeconds);
            say($"their pause  p50 {p50:0.00} s, p99 {p99:0.00} s between two writes of a datacenter that lived");
        }

        return judgement;
    }
}
