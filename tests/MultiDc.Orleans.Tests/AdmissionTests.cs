using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Ports;
using MultiDc.Routing.Tls;
using MultiDc.Testing.Links;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>The rules for an application's ports, without a network.</summary>
public sealed class AdmissionTests
{
    private static readonly ApplicationAccess Shop = new("shop", "shop-cluster");

    private readonly FakeTimeProvider time = new();
    private readonly Dictionary<string, Silo> silos = new() { ["east"] = new(), ["west"] = new() };
    private readonly PeerAdmission admission;

    public AdmissionTests()
    {
        var links = new FakeLinks(new("east"), new DatacenterId("east"), new DatacenterId("west"))
        {
            LinkTo = datacenter => new FakeLink(datacenter, (_, key) => silos[key]),
        };
        admission = new(Shop, new(links, time, NullLogger.Instance), static () => "CN=shop", time, NullLogger.Instance);
    }

    [Theory]
    [InlineData("shop-cluster", "shop/", AccessRight.Write, true, true)]
    [InlineData("*", "", AccessRight.Admin, true, true)]
    [InlineData("shop-cluster", "shop/clients/", AccessRight.Write, true, false)]
    [InlineData("*", "", AccessRight.Read, false, false)]
    [InlineData("default", "", AccessRight.Write, false, false)]
    [InlineData("shop-cluster", "shopping/", AccessRight.Write, false, false)]
    public void A_port_requires_a_write_permission_in_the_keyspace_of_the_application(
        string keyspace, string prefix, AccessRight right, bool isClient, bool isSilo)
    {
        var user = ReportOf([new("ann", keyspace, prefix, right)]);

        Assert.Equal(isClient, Shop.FindProblem(user, SiloPort.Gateway) is null);
        Assert.Equal(isSilo, Shop.FindProblem(user, SiloPort.Silo) is null);
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("default", null)]
    [InlineData(null, "default")]
    [InlineData("default", "default")]
    public void A_web_tier_is_a_client_with_the_ASP_NET_Core_features_and_without_state(string? keyspace, string? membership)
    {
        var layout = ApplicationLayout.Of("shop", keyspace, membership);
        var web = ReportOf([.. layout.DescribeRoles().Where(role => role.User == layout.WebUser)]);

        foreach (var access in new ApplicationAccess[] { new("shop", layout.Keyspace), new("shop", layout.MembershipKeyspace) })
        {
            Assert.Null(access.FindProblem(web, SiloPort.Gateway));
            Assert.NotNull(access.FindProblem(web, SiloPort.Silo));
        }

        string[] features = ["shop/cache/a", "shop/{keys}/a", "shop/lock/a", "shop/singleton/a"];
        Assert.All(features, key => Assert.True(May(AccessRight.Write, "default", key)));
        Assert.True(May(AccessRight.Read, "default", "shop/{config}/a"));
        Assert.False(May(AccessRight.Write, "default", "shop/{config}/a"));
        Assert.False(May(AccessRight.Read, "default", "shop/state/{cart/ann}/cart"));
        Assert.False(May(AccessRight.Read, layout.Keyspace, "shop/state/{cart/ann}/cart"));
        Assert.False(May(AccessRight.Write, layout.Keyspace, "shop/global/{shop}/status/1"));
        Assert.False(May(AccessRight.Write, layout.MembershipKeyspace, "shop/clusters/{shop-east}/table"));
        Assert.Contains(new AccessRole("shop", "default", "shop/", AccessRight.Write), layout.DescribeRoles());

        bool May(AccessRight right, string where, string key) =>
            web.Roles.Any(role => role.Right >= right && role.Keyspace == where && key.StartsWith(role.Prefix, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_MultiDc_the_last_answer_holds_and_a_silo_admits_only_its_own_user_unasked()
    {
        Answer(ReportOf([new("web", "shop-cluster", "shop/clients/", AccessRight.Write)]));
        Assert.Null(await AskAsync("web", SiloPort.Gateway));

        Answer(null);
        Assert.Null(await AskAsync("web", SiloPort.Gateway));
        Assert.Contains("is no silo", await AskAsync("web", SiloPort.Silo));
        Assert.Null(await AskAsync("shop", SiloPort.Silo));
        Assert.Contains("cannot be checked", await AskAsync("blog", SiloPort.Gateway));

        time.Advance(KnownUsers.Memory);
        Assert.Contains("cannot be checked", await AskAsync("web", SiloPort.Gateway));
    }

    [Fact]
    public async Task A_silo_of_MultiDc_that_hangs_does_not_hold_up_the_own_user()
    {
        silos["east"].Answer = new TaskCompletionSource<CallerReport>().Task;

        var asking = AskAsync("shop", SiloPort.Silo);
        time.Advance(KnownUsers.Patience);

        Assert.Null(await asking);
    }

    [Fact]
    public async Task Even_the_own_certificate_is_refused_unless_some_datacenter_accepts_it()
    {
        Answer(ReportOf([]) with { Problem = "the certificate is revoked" });
        Assert.Contains("is revoked", await AskAsync("shop", SiloPort.Silo));

        silos["west"].Answer = Task.FromResult(ReportOf([new("shop", "shop-cluster", "shop/", AccessRight.Write)]));
        Assert.Null(await AskAsync("shop", SiloPort.Silo));
    }

    private static CallerReport ReportOf(AccessRole[] roles) => new(AccessMode.Enforce, "ann", false, TimeSpan.Zero, [.. roles]);

    private void Answer(CallerReport? report) => silos["east"].Answer = silos["west"].Answer =
        report is null ? Task.FromException<CallerReport>(new TimeoutException()) : Task.FromResult(report);

    private Task<string?> AskAsync(string user, SiloPort port)
    {
        time.Advance(PeerAdmission.Period);
        return admission.FindProblemAsync(new(user, $"CN={user}", new(default, default)), port);
    }

    private sealed class Silo : ITokenGrain
    {
        public Task<CallerReport> Answer { get; set; } = null!;

        public Task<CallerReport> IdentifyAsync(VisitorProof proof) => Answer;

        public Task<OperatorReply> CreateTokenAsync(string id, string user, ReadOnlyMemory<byte> tokenHash) =>
            throw new NotSupportedException();

        public Task<OperatorReply> RevokeTokenAsync(string id) => throw new NotSupportedException();

        public Task<TokenReport> GetTokensAsync() => throw new NotSupportedException();
    }
}
