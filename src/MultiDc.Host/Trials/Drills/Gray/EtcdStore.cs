using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>Calls one member of etcd through its JSON gateway. It retries after 3 s, and has the timeout of MultiDc's client.</summary>
internal sealed class EtcdStore(string url, TimeProvider time) : IGrayStore, IDisposable
{
    public const string Name = "etcd";

    private const int MaxSmallValueBytes = 1_024;
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

    // A large put is late because it waits in a queue, so a second copy would only put etcd at a disadvantage.
    public Task PutAsync(string key, byte[] value) =>
        CallAsync("kv/put", new { Key = Encoding.UTF8.GetBytes(key), Value = value }, isPatient: value.Length > MaxSmallValueBytes);

    public async Task<ReadOnlyMemory<byte>> GetAsync(string key)
    {
        var reply = await CallAsync("kv/range", new { Key = Encoding.UTF8.GetBytes(key) });
        return Convert.FromBase64String($"{reply["kvs"]?[0]?["value"]}");
    }

    public async Task<EtcdStatus> GetStatusAsync()
    {
        var reply = await CallAsync("maintenance/status", new { });
        return new($"{reply["header"]?["member_id"]}", $"{reply["leader"]}", long.Parse($"0{reply["raftTerm"]}"));
    }

    /// <summary>Hands the leadership over, if this member has it.</summary>
    public async Task HandOverAsync(string member)
    {
        var status = await GetStatusAsync();
        if (status.Leader == status.Member)
        {
            await CallAsync("maintenance/transfer-leadership", new { TargetID = member });
        }
    }

    public void Dispose() => http.Dispose();

    private async Task<JsonNode> CallAsync(string path, object request, bool isPatient = false)
    {
        using var deadline = new CancellationTokenSource(CallTimeout, time);
        while (true)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token);
            attempt.CancelAfter(isPatient ? CallTimeout : AttemptTimeout);
            try
            {
                using var response = await http.PostAsJsonAsync($"{url}/v3/{path}", request, attempt.Token);
                return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(deadline.Token))!;
            }
            catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
            {
                if (deadline.IsCancellationRequested)
                {
                    throw new DrillFailedException($"etcd at {url} did not complete {path} within {CallTimeout.TotalSeconds:0} s");
                }

                if (exception is HttpRequestException)
                {
                    await Task.Delay(RetryPause, time);
                }
            }
        }
    }
}

/// <summary>A member's own id, and the leader and term that it knows.</summary>
internal sealed record EtcdStatus(string Member, string Leader, long Term);
