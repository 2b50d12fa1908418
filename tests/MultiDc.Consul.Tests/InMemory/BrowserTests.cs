namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Without rights the API trusts this machine. A page in its browser, or a proxy on it, must not get that trust.</summary>
public sealed class BrowserTests : MemoryTests
{
    [Theory]
    [InlineData("Origin", "https://example.invalid")]
    [InlineData("Origin", "null")]
    [InlineData("Referer", "https://example.invalid/")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    [InlineData("Sec-Fetch-Site", "same-origin")]
    [InlineData("Host", "example.invalid")]
    [InlineData("Host", "localhost.example.invalid")]
    [InlineData("X-Forwarded-For", "192.0.2.1")]
    [InlineData("Forwarded", "for=192.0.2.1")]
    public async Task A_page_or_a_proxy_can_neither_read_nor_write(string header, string value)
    {
        var page = Api.With(header, value);
        await ExpectNoChangeAsync(page);
        (await page.GetAsync("/v1/kv/a")).Is("403 *");
        var preflight = await page.SendAsync("OPTIONS", "/v1/kv/a");
        Assert.DoesNotContain("Access-Control-Allow-Origin", preflight.Headers);
    }

    [Fact]
    public async Task An_address_typed_into_a_browser_reads_but_changes_nothing()
    {
        var browser = Api.With("Sec-Fetch-Site", "none");
        await ExpectNoChangeAsync(browser);
        await Api.GivenAsync("/v1/kv/page", "<html><script>");
        var raw = await browser.GetAsync("/v1/kv/page?raw");
        $"{raw.Status} {raw.MediaType} {raw.Headers.GetValueOrDefault("X-Content-Type-Options")}".Is("200 text/plain nosniff");
    }

    [Theory]
    [InlineData("localhost:8500")]
    [InlineData("127.0.0.1")]
    [InlineData("[::1]:8500")]
    public async Task This_machine_is_served_by_any_of_its_names(string host) =>
        (await Api.With("Host", host).PutAsync("/v1/kv/a")).Is("200 true");

    private async Task ExpectNoChangeAsync(Api caller)
    {
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"1h"}}""");
        string[] requests =
        [
            "PUT kv/a", "DELETE kv/?recurse", "PUT session/create", "GET agent/service/deregister/w", "GET agent/check/pass/service:w",
            "GET agent/check/warn/service:w", "GET agent/check/fail/service:w", "GET agent/check/deregister/service:w",
        ];
        foreach (var request in requests)
        {
            $"{request}: {await caller.SendAsync(request.Split(' ')[0], $"/v1/{request.Split(' ')[1]}")}".Is($"{request}: 403 *");
        }

        (await Api.GetAsync("/v1/kv/a")).Is("404");
        (await Api.GetAsync("/v1/health/checks/w")).Pick("*.Status").Is("200 [critical]");
    }
}
