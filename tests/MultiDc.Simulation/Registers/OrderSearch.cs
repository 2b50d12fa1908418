using System.Text;
using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>
/// Visits every state that three acceptors and up to three proposers can reach. In each state, any request that was ever sent may reach
/// any acceptor, its reply may be lost, and any attempt may time out. A late reply needs no state of its own: it only delays what its
/// proposer sends next, and that may be late anyway. Clocks stand still, so rounds often tie.
/// </summary>
internal sealed class OrderSearch
{
    private const int Acceptors = SearchActor.Acceptors;
    private const int Lost = -1;

    private readonly Table<Acceptor> rows = new(static row => Convert.ToHexString(PaxosCodec.Encode(row)));
    private readonly Table<AcceptorRequest> requests = new(static request => Convert.ToHexString(PaxosCodec.Encode(request)));
    private readonly Table<AcceptorReply> replies = new(static reply => Convert.ToHexString(PaxosCodec.Encode(reply)));
    private readonly Table<SearchActor>[] actors;
    private readonly Dictionary<(int Row, int Request), (int Row, int Reply)> handled = [];
    private readonly Dictionary<(int Role, int Actor, int From, int Reply), int> afterHearing = [];
    private readonly Dictionary<(int Role, int Actor), int[]> sent = [];
    private readonly HashSet<(ulong Rows, ulong Actors)> visited = [];
    private readonly HashSet<ulong> checkedActors = [];
    private readonly Stack<(ulong Rows, ulong Actors)> open = [];

    private OrderSearch(SearchRole[] roles)
    {
        actors = Array.ConvertAll(roles, static _ => new Table<SearchActor>(static actor => actor.Situation));
        rows.IdOf(Acceptor.Initial);
        for (var role = 0; role < roles.Length; role++)
        {
            actors[role].IdOf(new(roles[role], []));
        }
    }

    /// <summary>The casts that are searched, by name.</summary>
    public static IReadOnlyDictionary<string, SearchRole[]> Casts { get; } = new Dictionary<string, SearchRole[]>
    {
        ["two writers, each with a retry"] = [new(1, "a", 2), new(2, "b", 2)],
        ["a reservation against a writer with a retry"] = [new(1, "ab", 2), new(2, "c", 2)],
        ["the same, and the reservation wins ties"] = [new(2, "ab", 2), new(1, "c", 2)],
        ["the same, and both have one number"] = [new(1, "ab", 2), new(1, "c", 2)],
        ["a reservation with a retry, against a writer"] = [new(1, "ab", 3), new(2, "c", 1)],
        ["a reservation, a writer and a reader"] = [new(1, "ab", 2), new(2, "c", 1), new(0, "", 1)],
    };

    /// <returns>The number of states.</returns>
    /// <exception cref="SafetyViolationException">A state breaks a rule.</exception>
    public static int Go(SearchRole[] roles)
    {
        OrderSearch search = new(roles);
        search.Visit(0, 0);
        while (search.open.TryPop(out var state))
        {
            for (var role = 0; role < roles.Length; role++)
            {
                search.Expand(state.Rows, state.Actors, role);
            }
        }

        return search.visited.Count;
    }

    // A state is three numbers of rows, and three of actors. Each has 21 bits.
    private static int Get(ulong packed, int place) => (int)(packed >> (21 * place)) & 0x1F_FFFF;

    private static ulong With(ulong packed, int place, int id) => packed ^ ((ulong)(Get(packed, place) ^ id) << (21 * place));

    private void Expand(ulong rowIds, ulong actorIds, int role)
    {
        var id = Get(actorIds, role);
        var actor = actors[role][id];
        if (!sent.TryGetValue((role, id), out var requestIds))
        {
            requestIds = sent[(role, id)] = [.. actor.Sent.Select(requests.IdOf)];
        }

        for (var to = 0; to < Acceptors; to++)
        {
            for (var i = 0; i < requestIds.Length; i++)
            {
                var (row, reply) = Handle(Get(rowIds, to), requestIds[i]);
                var after = With(rowIds, to, row);
                if (after != rowIds)
                {
                    Visit(after, actorIds);
                }

                if (i == requestIds.Length - 1 && actor.WaitsFor(to))
                {
                    Visit(after, With(actorIds, role, Hear(role, id, to, reply)));
                }
            }
        }

        // The time is over: calls fail until the attempt ends.
        for (var (from, failing) = (0, id); from < Acceptors; from++)
        {
            failing = actors[role][failing].WaitsFor(from) ? Hear(role, failing, from, Lost) : failing;
            if (actors[role][failing] is var next && (next.Current is null || next.Sent.Count > actor.Sent.Count))
            {
                Visit(rowIds, With(actorIds, role, failing));
                break;
            }
        }
    }

    private (int Row, int Reply) Handle(int row, int request)
    {
        if (!handled.TryGetValue((row, request), out var result))
        {
            var (after, reply) = rows[row].Handle(requests[request]);
            result = handled[(row, request)] = (rows.IdOf(after), replies.IdOf(reply));
        }

        return result;
    }

    private int Hear(int role, int actor, int from, int reply) =>
        afterHearing.TryGetValue((role, actor, from, reply), out var after) ? after
        : afterHearing[(role, actor, from, reply)] =
            actors[role].IdOf(actors[role][actor].Hearing(from, reply == Lost ? null : replies[reply]));

    private void Visit(ulong rowIds, ulong actorIds)
    {
        if (!visited.Add((rowIds, actorIds)))
        {
            return;
        }

        open.Push((rowIds, actorIds));
        if (checkedActors.Add(actorIds))
        {
            Check([.. actors.Select((table, role) => table[Get(actorIds, role)])]);
        }
    }

    private static void Check(SearchActor[] cast)
    {
        var accepts = cast.SelectMany(static actor => actor.Sent).OfType<Accept>()
            .Select(static accept => (accept.Ballot, Value: TextOf(accept.State))).ToArray();
        foreach (var (ballot, value) in accepts)
        {
            Require(value.Distinct().Count() == value.Length, "OnceInChain", ballot, value);
            Require(accepts.All(other => other.Ballot != ballot || other.Value == value), "OneStatePerBallot", ballot, value);
        }

        // Whatever a client has heard of is in every later ballot.
        foreach (var (decided, letter, place) in cast.SelectMany(static actor => actor.Told))
        {
            var (ballot, value) = (decided.Ballot, TextOf(decided.State));
            Require(letter is null || value.IndexOf(letter.Value, StringComparison.Ordinal) == place, "OnceInChain", ballot, value);
            Require(
                accepts.All(later => later.Ballot < ballot || later.Value.StartsWith(value, StringComparison.Ordinal)), "OneChain", ballot,
                value);
        }

        void Require(bool holds, string check, Ballot ballot, string value)
        {
            if (!holds)
            {
                var all = string.Join(", ", accepts.Select(static accept => $"{accept.Ballot} '{accept.Value}'"));
                throw new SafetyViolationException(check, $"ballot {ballot} has '{value}'. The accepts were {all}");
            }
        }
    }

    private static string TextOf(RegisterState state) => Encoding.ASCII.GetString(state.Value.Span);

    /// <summary>Numbers things from zero. Things with the same key get one number.</summary>
    private sealed class Table<T>(Func<T, string> keyOf)
    {
        private readonly Dictionary<string, int> ids = [];
        private readonly List<T> things = [];

        public T this[int id] => things[id];

        public int IdOf(T thing)
        {
            var key = keyOf(thing);
            if (ids.TryAdd(key, things.Count))
            {
                things.Add(thing);
            }

            return ids[key];
        }
    }
}
