using MultiDc.Host.Web;

namespace MultiDc.Host.Tests.Web;

/// <summary>How the address of a port is read. Nothing listens here.</summary>
public sealed class WebAddressTests
{
    [Theory]
    [InlineData("10.1.0.5:8000", "10.1.0.5:8000")]
    [InlineData("[::1]:8000", "[::1]:8000")]
    [InlineData("::1", "[::1]:8090")]
    [InlineData("0.0.0.0", "0.0.0.0:8090")]
    [InlineData("8000", "127.0.0.1:8000")]
    [InlineData("localhost:8000", "127.0.0.1:8000")]
    [InlineData("localhost", "127.0.0.1:8090")]
    [InlineData("127.0.0.1:0", "127.0.0.1:0")]
    [InlineData("shop.example:8000", null)]
    [InlineData("127.0.0.1:70000", null)]
    [InlineData("http://127.0.0.1:8000", null)]
    public void An_address_or_a_port_is_enough(string text, string? endpoint) => Assert.Equal(endpoint, WebAddress.Parse(text)?.ToString());
}
