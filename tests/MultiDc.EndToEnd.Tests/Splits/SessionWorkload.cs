using System.Collections.Concurrent;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Begins ASP.NET Core sessions, and adds a few numbers to each.</summary>
internal sealed class SessionWorkload(ApplicationProcess application) : IWorkload
{
    private const int WritesPerSession = 4;

    private readonly ConcurrentQueue<Write> acknowledged = [];
    private string? cookie;
    private int next;

    public string Name => "session";

    public ApplicationProcess Application => application;

    public int Acknowledged => acknowledged.Count;

    public async Task WriteAsync()
    {
        var number = next++;
        if (number % WritesPerSession == 0)
        {
            cookie = null;
        }

        using var response = await application.TrySendAsync(HttpMethod.Post, $"session/{number}", cookie);
        if (response is null)
        {
            // Writes to a cache have no condition, so this one could still overwrite later ones of the same session.
            cookie = null;
            return;
        }

        cookie ??= response.Headers.GetValues("Set-Cookie").Single().Split(';')[0];
        acknowledged.Enqueue(new(cookie, number));
    }

    public async Task RequireAllAsync(ApplicationProcess reader)
    {
        foreach (var session in acknowledged.GroupBy(static write => write.Cookie, static write => write.Number))
        {
            var lost = session.Except(await reader.GetAsync<int[]>("session", session.Key)).ToList();
            Assert.True(lost.Count == 0, $"violation: a session of {application.Datacenter} has lost {string.Join(", ", lost)}");
        }
    }

    private sealed record Write(string Cookie, int Number);
}
