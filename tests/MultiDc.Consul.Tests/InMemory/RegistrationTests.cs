namespace MultiDc.Consul.Tests.InMemory;

public sealed class RegistrationTests : MemoryTests
{
    [Fact]
    public async Task Each_registration_begins_its_TTL_anew()
    {
        await RegisterAsync("30s");
        await Api.GivenAsync("/v1/agent/check/warn/service:w");
        for (var round = 0; round < 5; round++)
        {
            Memory.Time.Advance(TimeSpan.FromSeconds(10));
            await RegisterAsync("30s");
        }

        // A read waits for this write, and so for all that has ended before.
        await Api.RegisterAsync("""{"Name":"other"}""");
        (await Api.GetAsync("/v1/health/checks/w")).Pick("0.Status").Is("200 warning");

        await RegisterAsync("1s");
        Memory.Time.Advance(TimeSpan.FromSeconds(3));
        await Api.UntilAsync("/v1/health/checks/w", "0.Status", "200 critical");
    }

    [Theory]
    [InlineData("""{"Node":"n","Address":"a","Service":{"Service":"w","Ports":[{"Name":"http","Port":80}]}}""", "400 Ports *")]
    [InlineData("""{"Node":"n","Address":"a","Service":{"Service":"w"},"Check":{"Name":"c","ServiceID":"none"}}""", "400 ServiceID *")]
    public async Task A_refused_registration_in_the_catalog_writes_nothing(string body, string answer)
    {
        (await Api.PutAsync("/v1/catalog/register", body)).Is(answer);
        (await Api.GetAsync("/v1/catalog/node/n")).Is("200 null");
    }

    private Task<Answer> RegisterAsync(string ttl) => Api.RegisterAsync($$$"""{"Name":"w","Check":{"TTL":"{{{ttl}}}"}}""");
}
