using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>A proposer in the search of all orders.</summary>
/// <param name="Number">The number in its ballots.</param>
/// <param name="Changes">A letter for each change, which appends it to the value. Empty: it reads once instead.</param>
/// <param name="Attempts">How many attempts it makes in all.</param>
internal sealed record SearchRole(ulong Number, string Changes, int Attempts);

/// <summary>
/// Drives a <see cref="Proposal{TResult}"/> or a <see cref="Reading"/>. These cannot be copied, so an actor is made again from what it
/// has heard. All ways to the same situation lead to one actor, which never changes afterwards.
/// </summary>
internal sealed class SearchActor
{
    public const int Acceptors = 3;

    private readonly SearchRole role;
    private readonly Ballots ballots;
    private readonly (int From, AcceptorReply? Reply)[] heard;
    private readonly string?[] repliesToCurrent = new string?[Acceptors];
    private Proposal<int>? proposal;
    private Reading? reading;
    private string past = "";
    private int attempts;
    private Ballot greatest;

    /// <param name="role">What it does.</param>
    /// <param name="heard">The replies that it has got, each to its request of that time.</param>
    public SearchActor(SearchRole role, (int From, AcceptorReply? Reply)[] heard)
    {
        (this.role, this.heard, ballots) = (role, heard, new(role.Number));
        Take(role.Changes.Length == 0 ? (reading = new(Acceptors)).Begin() : BeginChange(null));
        foreach (var (from, reply) in heard)
        {
            repliesToCurrent[from] ??= reply is null ? "failed" : Convert.ToHexString(PaxosCodec.Encode(reply));

            // Every reply comes twice.
            var asked = Current!;
            Take(Receive(from, asked, reply));
            Take(Receive(from, asked, reply));
        }
    }

    /// <summary>All its requests. Each may still arrive at each acceptor, any number of times.</summary>
    public List<AcceptorRequest> Sent { get; } = [];

    /// <summary>The request whose replies it waits for. Null when it has ended.</summary>
    public AcceptorRequest? Current { get; private set; }

    /// <summary>What it has told its client: each decision, with the place of its letter in the value. A read has none.</summary>
    public List<(Decided Decided, char? Letter, int Place)> Told { get; } = [];

    /// <summary>Equal for actors that behave the same from now on.</summary>
    public string Situation => $"{past}|{string.Join(',', repliesToCurrent)}";

    public bool WaitsFor(int acceptor) => Current is not null && repliesToCurrent[acceptor] is null;

    public SearchActor Hearing(int from, AcceptorReply? reply) => new(role, [.. heard, (from, reply)]);

    private Step? Receive(int from, AcceptorRequest asked, AcceptorReply? reply) =>
        reading is not null ? reading.Receive(from, asked, reply) : proposal!.Receive(from, asked, reply);

    private Step? BeginChange(Decided? last)
    {
        var letter = (byte)role.Changes[Told.Count];
        proposal = new(value => ((byte[])[.. value.Span, letter], value.Length));
        return BeginAttempt(last);
    }

    private Step? BeginAttempt(Decided? last) => ++attempts > role.Attempts ? null
        : last is null ? proposal!.Begin(Acceptors, greatest = ballots.Next(0, 0, greatest)) : proposal!.Begin(Acceptors, last);

    private void Take(Step? step)
    {
        if (step is null)
        {
            return;
        }

        // A read remembers who has told what. A proposal remembers only what it has sent.
        past += reading is null ? "" : string.Join(',', repliesToCurrent);
        Array.Clear(repliesToCurrent);
        Current = null;
        switch (step)
        {
            case Broadcast { Request: var request }:
                past += $"{Convert.ToHexString(PaxosCodec.Encode(request))};";
                Sent.Add(Current = request);
                break;
            case Decided decided:
                past += "decided;";
                Told.Add((decided, reading is null ? role.Changes[Told.Count] : null, proposal?.Result ?? 0));
                Take(Told.Count < role.Changes.Length ? BeginChange(decided) : null);
                break;
            case Lost lost when reading is null:
                past += "lost;";
                greatest = lost.Rival > greatest ? lost.Rival : greatest;
                Take(BeginAttempt(null));
                break;
            default:
                past += "ended";
                break;
        }
    }
}
