using System.Diagnostics.Metrics;
using System.Net;
using MultiDc.Access;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Access;

/// <summary>
/// Logs who has logged in, what was refused, and who has changed rights, keyspaces and silos: the category <c>MultiDc.Audit</c>. It never
/// logs keys, values or tickets. Users cannot fill the log, see <see cref="AuditTally"/>.
/// </summary>
internal sealed partial class AuditLog : IDisposable
{
    /// <summary>The category of the log.</summary>
    public const string Category = "MultiDc.Audit";

    /// <summary>How long requests about the same are counted, before they get a line together.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(10);

    private const int MaxTextLength = 300;
    private const int Login = 1241;
    private const int NoLogin = 1242;
    private const int Refusal = 1243;
    private const int WouldRefuse = 1244;
    private const int Interface = 1245;
    private const int Change = 1246;
    private const int Message = 1247;

    private readonly IDatacenterLinks links;
    private readonly ClientAddresses addresses;
    private readonly ILogger logger;
    private readonly Meter meter;
    private readonly Counter<long> refused;
    private readonly Counter<long> logins;
    private readonly AuditTally tally;
    private readonly ITimer timer;

    public AuditLog(
        IDatacenterLinks links, ClientAddresses addresses, TimeProvider time, ILoggerFactory loggers, IMeterFactory? meters = null)
    {
        (this.links, this.addresses, logger) = (links, addresses, loggers.CreateLogger(Category));
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        refused = meter.CreateCounter<long>(
            "multidc.access.refused", "{request}",
            "Requests that the caller had no permission for, by permission. Report mode still serves them.");
        logins = meter.CreateCounter<long>("multidc.access.logins", "{login}", "User logins, by outcome.");
        tally = new((id, who, count) => LogLeftOut(logger, id, who, links.Local, count));
        timer = time.CreateTimer(static counted => ((AuditTally)counted!).Flush(), tally, QuietTime, QuietTime);
    }

    /// <summary>A request was not allowed.</summary>
    public void Refused(Caller caller, AccessRight right, string keyspace, bool isServed)
    {
        var (name, where, from) = (AccessRecordJson.NameOf(right), Clean(keyspace), AddressOf(caller));
        refused.Add(1, new("right", name), new("served", isServed));
        tally.Add(
            new(isServed ? WouldRefuse : Refusal, WhoIs(caller, from), $"{name} {where} {from} {caller.Problem is null}"),
            isServed
                ? count => LogWouldRefuse(logger, caller, name, where, links.Local, from, count)
                : count => LogRefused(logger, caller, name, where, links.Local, from, count));
    }

    /// <summary>A client has called one of Orleans' own grains.</summary>
    public void RefusedInterface(GrainId? source, string name, bool isServed)
    {
        var (outcome, from) = (isServed ? "would be refused" : "was refused", Shown(addresses.Find(source)));
        refused.Add(1, new("right", "orleans"), new("served", isServed));
        tally.Add(new(Interface, from, name), count => LogInterface(logger, outcome, name, links.Local, from, count));
    }

    /// <summary>A client has sent a message that only a silo would send.</summary>
    public void RefusedMessage(IPAddress? address, string problem, bool isServed)
    {
        var (outcome, from) = (isServed ? "would be ended" : "was ended", Shown(address));
        refused.Add(1, new("right", "orleans"), new("served", isServed));
        tally.Add(new(Message, from, problem), count => LogMessage(logger, outcome, problem, links.Local, from, count));
    }

    /// <summary>A user has logged in.</summary>
    public void LoggedIn(string user, LoginOrigin origin)
    {
        var (serial, from) = (Clean(origin.SerialNumber), Shown(origin.Address));
        logins.Add(1, new KeyValuePair<string, object?>("outcome", "accepted"));
        tally.Add(new(Login, $"user '{user}'", $"{serial} {from}"), count => LogLogin(logger, user, links.Local, from, serial, count));
    }

    /// <summary>Somebody has tried to log in.</summary>
    public void RefusedLogin(IPAddress? address, string problem)
    {
        var (reason, from) = (Clean(problem), Shown(address));
        logins.Add(1, new KeyValuePair<string, object?>("outcome", "refused"));
        tally.Add(new(NoLogin, from, reason), count => LogNoLogin(logger, links.Local, from, reason, count));
    }

    /// <summary>Somebody has changed something, or tried to.</summary>
    /// <param name="caller">Who.</param>
    /// <param name="what">What, such as <c>DropKeyspace orders</c>.</param>
    /// <param name="outcome">What came of it.</param>
    /// <param name="isAllowed">False if he has no right to it. Then the lines are limited.</param>
    public void Changed(Caller caller, string what, string outcome, bool isAllowed = true)
    {
        var (change, from) = (Clean(what), AddressOf(caller));
        if (isAllowed)
        {
            Log(1);
        }
        else
        {
            tally.Add(new(Change, WhoIs(caller, from), $"{change} {outcome} {from}"), Log);
        }

        void Log(int count) => LogChange(logger, caller, links.Local, change, outcome, from, count);
    }

    public void Dispose()
    {
        timer.Dispose();
        tally.Flush();
        meter.Dispose();
    }

    // Whoever calls has written it, and could otherwise write lines of his own.
    private static string Clean(string text) =>
        string.Concat((text.Length > MaxTextLength ? text[..MaxTextLength] : text).Select(
            static one => char.IsControl(one) || one is '\u2028' or '\u2029' ? '?' : one));

    private static string Shown(IPAddress? address) => address?.ToString() ?? "unknown";

    private static string WhoIs(Caller caller, string address) => caller.Holder is null ? address : caller.ToString();

    // A call that came through another silo has only the address of its login.
    private string AddressOf(Caller caller) => Shown(addresses.Find(caller.Source) ?? caller.Address);

    [LoggerMessage(
        1241, LogLevel.Information,
        "User '{User}' has logged in, in datacenter {Datacenter}, address {Address}, certificate {SerialNumber} ({Count} times)")]
    private static partial void LogLogin(
        ILogger logger, string user, DatacenterId datacenter, string address, string serialNumber, int count);

    [LoggerMessage(
        1242, LogLevel.Warning, "A login was refused in datacenter {Datacenter}, address {Address}: {Problem} ({Count} times)")]
    private static partial void LogNoLogin(ILogger logger, DatacenterId datacenter, string address, string problem, int count);

    [LoggerMessage(
        1243, LogLevel.Warning,
        "Refused {Caller}: the right '{Right}' in keyspace '{Keyspace}' is missing. Datacenter {Datacenter}, address {Address} "
        + "({Count} requests)")]
    private static partial void LogRefused(
        ILogger logger, Caller caller, string right, string keyspace, DatacenterId datacenter, string address, int count);

    [LoggerMessage(
        1244, LogLevel.Warning,
        "Would refuse {Caller}: the right '{Right}' in keyspace '{Keyspace}' is missing. Datacenter {Datacenter}, address {Address} "
        + "({Count} requests)")]
    private static partial void LogWouldRefuse(
        ILogger logger, Caller caller, string right, string keyspace, DatacenterId datacenter, string address, int count);

    [LoggerMessage(
        1245, LogLevel.Warning,
        "A client's call {Outcome}: {Name} is for silos. Datacenter {Datacenter}, address {Address} ({Count} calls)")]
    private static partial void LogInterface(
        ILogger logger, string outcome, string name, DatacenterId datacenter, string address, int count);

    [LoggerMessage(
        1246, LogLevel.Information,
        "Change by {Caller} in datacenter {Datacenter}: {Change}: {Outcome}. Address {Address} ({Count} times)")]
    private static partial void LogChange(
        ILogger logger, Caller caller, DatacenterId datacenter, string change, string outcome, string address, int count);

    [LoggerMessage(
        1247, LogLevel.Warning,
        "The connection of a client {Outcome}: {Problem}. Datacenter {Datacenter}, address {Address} ({Count} messages)")]
    private static partial void LogMessage(
        ILogger logger, string outcome, string problem, DatacenterId datacenter, string address, int count);

    [LoggerMessage(
        1320, LogLevel.Warning,
        "Too many different events {Id} of {Who} in datacenter {Datacenter}: {Count} of them have no line of their own")]
    private static partial void LogLeftOut(ILogger logger, int id, string who, DatacenterId datacenter, int count);
}
