using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Host.Running;
using MultiDc.Host.Tests.Commands;
using MultiDc.Storage;
using Npgsql;

namespace MultiDc.Host.Tests.Running;

/// <summary><c>multidc run</c> waits for causes that pass, because a supervisor does not restart it after 73 or 78.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class StartWaitTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("waiting for PostgreSQL (Silo:Postgres): ", "Silo:Store=Postgres", "Silo:Postgres=Host=/none;Username=x;Password=hush")]
    [InlineData("waiting for the address 192.0.2.1 (Silo:Address), which this machine does not have", "Silo:Address=192.0.2.1")]
    [InlineData("waiting for the address 192.0.2.1 (Web:Address)", "Web:Address=192.0.2.1:0")]
    public async Task What_may_still_come_is_waited_for_until_the_operator_gives_up(string line, params string[] settings)
    {
        await using var silo = RunningSilo.Begin(folder.Path, [.. Settings(settings), "--insecure"]);
        await silo.SaysAsync(line);
        Assert.Equal(130, await silo.StopAsync());
        Assert.DoesNotContain("hush", silo.Out + silo.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_whose_clock_is_not_set_yet_serves_when_it_is()
    {
        var certs = Path.Combine(folder.Path, "certs");
        Assert.Equal(0, (await new CommandRun(new()).RunAsync("certs", "init", "dc1", "--folder", certs)).ExitCode);
        var clock = new UnsetClock();
        await using var silo = RunningSilo.Begin(folder.Path, clock, Settings(
            $"MultiDc:Tls:CaFile={Path.Combine(certs, "ca.pem")}", $"MultiDc:Tls:CertificateFile={Path.Combine(certs, "dc1.pem")}",
            "MultiDc:Insecure=true"));
        await silo.SaysAsync("waiting for the clock: the certificate in ");
        clock.Set();
        await silo.SaysAsync("serves on gateway");
    }

    [Fact]
    public async Task A_long_wait_is_one_line_and_its_end_another()
    {
        var (time, attempts) = (new FakeTimeProvider(), 0);
        await using var output = new StringWriter { NewLine = "\n" };
        var waiting = new StartWait(output, time).UntilAsync(
            () => Task.FromResult(++attempts < 100 ? $"attempt {attempts}" : null), "it is there", default);
        while (!waiting.IsCompleted)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        await waiting;
        Assert.Equal((100, "waiting for attempt 1\nit is there\n"), (attempts, output.ToString()));
    }

    [Theory]
    [InlineData(PostgresErrorCodes.CannotConnectNow, true)]
    [InlineData(PostgresErrorCodes.AdminShutdown, true)]
    [InlineData(PostgresErrorCodes.TooManyConnections, true)]
    [InlineData(PostgresErrorCodes.InvalidPassword, false)]
    [InlineData(PostgresErrorCodes.InvalidCatalogName, false)]
    public void Only_some_answers_of_the_database_pass(string code, bool passes) =>
        Assert.Equal(passes, DatabaseWait.IsPassing(new StoreOpenException("", new PostgresException("", "FATAL", "FATAL", code))));

    [Fact]
    public void An_unknown_name_passes_and_a_refusal_does_not()
    {
        Assert.True(DatabaseWait.IsPassing(new SocketException((int)SocketError.HostNotFound)));
        Assert.False(DatabaseWait.IsPassing(new StoreOpenException("is not the server that the store was on")));
        Assert.False(DatabaseWait.IsPassing(new StoreOpenException("", new StoreUnavailableException("has fsync off"))));
        Assert.False(DatabaseWait.IsPassing(new StoreOpenException("", new NpgsqlException("", new AuthenticationException()))));
    }

    private string[] Settings(params string[] more) => RunningSilo.Settings(FreePorts.Find(), Path.Combine(folder.Path, "data"), more);

    /// <summary>That of a machine without a battery, before it has asked the network.</summary>
    private sealed class UnsetClock : TimeProvider
    {
        private volatile bool isSet;

        public void Set() => isSet = true;

        public override DateTimeOffset GetUtcNow() => isSet ? base.GetUtcNow() : new(2001, 1, 1, 0, 0, 0, TimeSpan.Zero);
    }
}
