using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using MultiDc.Web.Access;

namespace MultiDc.Web.Tests.Access;

/// <summary>Who sees the console while rights are not enforced. Host.Tests has those with certificates.</summary>
public sealed class WebDoorTests
{
    private static readonly WebDoor Door = new(null, null, TimeProvider.System);

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", "localhost:8090", true)]
    [InlineData("::1", "::1", "[::1]:8090", true)]
    [InlineData("127.0.0.1", "127.0.0.1", "127.0.0.1", true)]
    [InlineData("10.1.0.7", "10.1.0.5", "localhost:8090", false)]
    [InlineData("10.1.0.5", "10.1.0.5", "10.1.0.5", false)]
    [InlineData("127.0.0.1", "127.0.0.1", "shop.example:8090", false)]
    public void Without_rules_only_this_machine_may(string from, string to, string host, bool mayEnter) =>
        Assert.Equal(mayEnter, Refuse(Visit(from, to, host)) is null);

    [Theory]
    [InlineData("X-Forwarded-For")]
    [InlineData("Forwarded")]
    [InlineData("Via")]
    [InlineData("X-Original-For")]
    public void A_proxy_on_this_machine_speaks_for_others(string header)
    {
        var visit = Visit("127.0.0.1", "127.0.0.1", "localhost");
        visit.Request.Headers[header] = "10.1.0.7";
        Assert.NotNull(Refuse(visit));
    }

    [Fact]
    public void A_page_of_somebody_else_in_the_browser_may_only_link_to_it()
    {
        var visit = Visit("127.0.0.1", "127.0.0.1", "localhost");
        visit.Request.Headers["Sec-Fetch-Site"] = "cross-site";
        visit.Request.Headers["Sec-Fetch-Mode"] = "no-cors";
        Assert.NotNull(Refuse(visit));
        visit.Request.Headers["Sec-Fetch-Mode"] = "navigate";
        Assert.Null(Refuse(visit));
    }

    [Fact]
    public void The_application_may_decide_itself()
    {
        Assert.Null(Refuse(Visit("10.1.0.7", "10.1.0.5", "shop.example", new AuthorizeAttribute())));
        Assert.Null(Refuse(Visit("10.1.0.7", "10.1.0.5", "shop.example", new AllowAnonymousAttribute())));
    }

    [Theory]
    [InlineData("127.0.0.1", "localhost")]
    [InlineData("10.1.0.7", "shop.example")]
    public void A_console_shows_no_data_until_it_is_told_to(string from, string host)
    {
        Assert.NotNull(Door.FindDataRefusal(Visit(from, from, host)));
        Assert.Equal(host == "localhost", Door.FindDataRefusal(Visit(from, from, host, new ShownData())) is null);
        foreach (var rule in new object[] { new AuthorizeAttribute(), new AllowAnonymousAttribute() })
        {
            Assert.Contains("ShowMultiDcData()", Door.FindDataRefusal(Visit(from, from, host, rule)), StringComparison.Ordinal);
            var visit = Visit(from, from, host, rule, new ShownData());
            Assert.Null(Door.FindDataRefusal(visit));
            visit.Request.Headers["Sec-Fetch-Site"] = "cross-site";
            Assert.NotNull(Door.FindDataRefusal(visit));
        }
    }

    private static string? Refuse(HttpContext visit) => Door.FindRefusal(visit, "see the console", isForAdministrators: true);

    private static DefaultHttpContext Visit(string from, string to, string host, params object[] rules)
    {
        var context = new DefaultHttpContext();
        (context.Connection.RemoteIpAddress, context.Connection.LocalIpAddress) = (IPAddress.Parse(from), IPAddress.Parse(to));
        context.Request.Host = new(host);
        context.SetEndpoint(new(null, new(rules), "console"));
        return context;
    }
}
