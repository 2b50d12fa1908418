using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>A replica asks another how long leases live on.</summary>
internal sealed class LeaseQuestion(
    ReplicaProcess sender, SimulatedReplica to, TaskCompletionSource<ImmutableArray<RemainingLease>> answer) : Parcel
{
    public override ulong Fingerprint => sender.Number;

    public override bool MayBeDoubled => false;

    public override void Arrive()
    {
        if (to.Receiver is { Pump: not null } process)
        {
            process.Ask(static pump => pump.GetRemainingLeasesAsync(), told => process.Tell(sender.Replica, new LeaseAnswer(this, told)));
        }
    }

    public void Answer(ImmutableArray<RemainingLease> told)
    {
        if (!sender.IsEnded)
        {
            answer.TrySetResult(told);
        }
    }

    public override string Describe() => "how long do leases live on?";
}

/// <summary>What the other says.</summary>
internal sealed class LeaseAnswer(LeaseQuestion of, ImmutableArray<RemainingLease> told) : Parcel
{
    public override ulong Fingerprint => (of.Fingerprint << 8) | (uint)told.Length;

    public override bool MayBeDoubled => false;

    public override void Arrive() => of.Answer(told);

    public override string Describe() =>
        $"leases live on: {string.Join(", ", told.Select(static lease => $"{lease.Lease} for {lease.Remaining.TotalSeconds:0.000} s"))}";
}
