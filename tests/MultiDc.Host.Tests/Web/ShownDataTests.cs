using MultiDc.Host.Running;
using MultiDc.Host.Web;

namespace MultiDc.Host.Tests.Web;

/// <summary>When <c>multidc run --web</c> shows keys and values, although it enforces no rights.</summary>
public sealed class ShownDataTests
{
    [Theory]
    [InlineData("Silo:Name", "a", true)]
    [InlineData("Web:Open", "true", false)]
    [InlineData("Web:ShowData", "false", false)]
    [InlineData("MultiDc:Datacenters:0:Name", "east", false)]
    public void Only_the_silo_for_development_does_it_unasked(string setting, string value, bool isShown)
    {
        using var folder = new TemporaryFolder();
        var configuration = RunConfiguration.Read(folder.Path, null, [new("Web:Address", "127.0.0.1:0"), new(setting, value)]);
        Assert.Equal(isShown, WebFace.ReadOptions(configuration.Values, new(), configuration.IsForDevelopment)!.ShowData);
    }
}
