using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>It changes a setting of the whole process, so no other test runs meanwhile.</summary>
[Trait("Tier", "quick")]
[CollectionDefinition(nameof(DefaultSettingsTests), DisableParallelization = true), Collection(nameof(DefaultSettingsTests))]
public sealed class DefaultSettingsTests : QueryTests
{
    [Fact]
    public async Task A_converter_in_the_default_settings_of_the_process_gets_a_copy_of_its_own()
    {
        await KeepUpAsync(New);
        await WriteAsync(New, "1", " ada");
        JsonConvert.DefaultSettings = static () => new() { Converters = [new Editions.Trimming()] };
        try
        {
            var trimming = Version(static silo => silo.AddMultiDcGrainIndex(ByCustomer));
            Assert.NotEqual(Editions.FingerprintOf(New), Editions.FingerprintOf(trimming));
            await KeepUpAsync(trimming);
            Assert.Equal(["1"], await KeysOfAsync(trimming.GetRequiredService<IGrainQueries>().FindAsync(ByCustomer, "ada")));
        }
        finally
        {
            JsonConvert.DefaultSettings = null;
        }
    }
}
