namespace MultiDc.Consul.Tests.Conformance;

/// <summary>
/// What Consul's clients rely on, in 107 rows. The same requests go to MultiDc and to the real Consul. Where the two differ, the row names
/// both answers and the reason. Rows 103 and 104 need several datacenters: see <c>Cluster/</c>.
/// </summary>
internal sealed partial class Table(Target target)
{
    private const string Nobody = "11111111-2222-3333-4444-555555555555";
    private const string Retried = "wrong input is 400, because clients repeat a request after 500";

    // The topics use different keys and services, because one real Consul serves them all.
    private static readonly Dictionary<string, (Func<Table, Task> Run, int[] Rows)> ByTopic = new()
    {
        ["values"] = (static t => t.ValuesAsync(), [.. Rows(1, 8), 14, 15, 28, 29]),
        ["compare and set"] = (static t => t.CompareAndSetAsync(), [.. Rows(9, 13), 16, .. Rows(30, 34)]),
        ["names and lists of keys"] = (static t => t.KeysAsync(), [.. Rows(17, 27), 35]),
        ["blocking queries"] = (static t => t.BlockingAsync(), Rows(36, 47)),
        ["sessions"] = (static t => t.SessionsAsync(), Rows(48, 59)),
        ["locks"] = (static t => t.LocksAsync(), [.. Rows(61, 69), 71, 72]),
        ["times to live and lock delay"] = (static t => t.TimesAsync(), [60, 70, 85]),
        ["transactions"] = (static t => t.TransactionsAsync(), Rows(73, 79)),
        ["services and checks"] = (static t => t.ServicesAsync(), [.. Rows(80, 84), .. Rows(86, 92), 100]),
        ["catalog"] = (static t => t.CatalogAsync(), Rows(93, 99)),
        ["agent and protocol"] = (static t => t.ProtocolAsync(), [101, 102, 105, 106, 107]),
    };

    private readonly Api api = target.Api;
    private readonly List<(int Row, string? Problem)> results = [];

    public static IEnumerable<string> Topics => ByTopic.Keys;

    public static IEnumerable<int> AllRows => ByTopic.Values.SelectMany(static topic => topic.Rows);

    /// <summary>Runs a topic to its end, and then fails with all rows that do not hold.</summary>
    public async Task RunAsync(string topic)
    {
        var stop = await Record.ExceptionAsync(() => ByTopic[topic].Run(this));
        string[] problems = [.. results.Select(static result => result.Problem).Append(stop?.ToString()).OfType<string>()];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
        Assert.Equal(ByTopic[topic].Rows.Order(), results.Select(static result => result.Row).Distinct().Order());
    }

    private static int[] Rows(int first, int last) => [.. Enumerable.Range(first, last - first + 1)];

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Row(int row, string subject, bool holds) => Row(row, subject, $"{holds}", "True");

    private void Row(int row, string subject, object seen, string pattern)
    {
        lock (results)
        {
            results.Add((row, Like.Matches(pattern, $"{seen}") ? null : $"row {row}, {subject}: expected '{pattern}', seen '{seen}'"));
        }
    }

    /// <summary>A known difference. Each server must give its own answer, and not the other's.</summary>
    private void Differs(int row, string subject, object seen, string multiDc, string consul, string because)
    {
        var (own, other) = target.IsMultiDc ? (multiDc, consul) : (consul, multiDc);
        Row(row, $"{subject} (differs: {because})", seen, own);
        Row(row, $"{subject} still differs from '{other}'", !Like.Matches(other, $"{seen}"));
    }

    // Every read must have an index, also if it finds nothing.
    private async Task<Answer> ReadAsync(string route)
    {
        var answer = await api.GetAsync(route);
        Assert.True(answer.Status is not (200 or 404) || answer.Index >= 1, $"{route} has no X-Consul-Index: {answer}");
        return answer;
    }

    private async Task<string> PickAsync(string route, string paths) => (await ReadAsync(route)).Pick(paths);
}
