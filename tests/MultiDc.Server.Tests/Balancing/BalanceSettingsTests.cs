using System.Text;
using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

public sealed class BalanceSettingsTests
{
    [Fact]
    [Trait("Check", "true")]
    public void They_are_stored_as_in_every_version()
    {
        const string golden = """{"format":1,"isOn":true,"movesAtOnce":2,"leaving":["silo-1","silo-3"]}""";
        var settings = new BalanceSettings(true, 2, ["silo-1", "silo-3"]);
        Assert.Equal(golden, Encoding.UTF8.GetString(settings.Serialize()));
        Assert.Equal(settings.Serialize(), BalanceSettings.Deserialize(Encoding.UTF8.GetBytes(golden)).Serialize());
        Assert.False(BalanceSettings.Default.IsOn);

        const string withRate = """{"format":1,"isOn":true,"movesAtOnce":2,"leaving":[],"bytesPerSecond":65536}""";
        Assert.Equal(withRate, Encoding.UTF8.GetString(BalanceSettings.Deserialize(Encoding.UTF8.GetBytes(withRate)).Serialize()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("""{"format":2,"isOn":true,"movesAtOnce":2,"leaving":[]}""")]
    [InlineData("""{"format":1,"isOn":true,"movesAtOnce":0,"leaving":[]}""")]
    [InlineData("""{"format":1,"isOn":true,"movesAtOnce":2}""")]
    [InlineData("""{"format":1,"isOn":true,"movesAtOnce":2,"leaving":[],"bytesPerSecond":0}""")]
    public void Others_are_refused(string stored) =>
        Assert.Throws<FormatException>(() => BalanceSettings.Deserialize(Encoding.UTF8.GetBytes(stored)));
}
