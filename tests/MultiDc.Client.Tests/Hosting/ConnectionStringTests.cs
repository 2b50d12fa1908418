using System.Data.Common;
using CsCheck;
using Microsoft.Extensions.Options;

namespace MultiDc.Client.Tests.Hosting;

public sealed class ConnectionStringTests
{
    private static readonly string[] Pieces =
        ["Gateways=", "Timeout=", "CaFile=", "Datacenter=", "Password=", "=", ";", ",", "'", "\"", " ", "\0", ":", "1", "h:1", "@hunter2"];

    [Theory]
    [InlineData("host:1", "dc1: dc1=host:1")]
    [InlineData("host:1, [::1]:2", "dc1: dc1=host:1+[::1]:2")]
    [InlineData("Gateways=host:1;Datacenter=west", "west: west=host:1")]
    [InlineData(" gateways = b=one:1, a=two:2 ,b=three:3 ;", "b: b=one:1+three:3 a=two:2")]
    [InlineData("Datacenter=b;Gateways=b=one:1;Gateways=a=two:2;Datacenter=a", "a: b=one:1 a=two:2")]
    public void It_names_datacenters_and_their_gateways(string text, string topology) =>
        Assert.Equal(topology, TopologyOf(MultiDcClientOptions.Parse(text)));

    [Fact]
    public void Each_keyword_sets_its_option()
    {
        var options = MultiDcClientOptions.Parse(
            "Key File=k;Gateways=a=h:1;Cluster Id=shop;Timeout=2.5;PingTimeout=3000ms;CaFile='a;b';CertificateFile=C:\\my certs\\c;"
            + "IssuersFile=i;RevokedFile=r;ServerName={datacenter}.x;OrleansClusterId=oc;OrleansServiceId=os;"
            + "AllowSystemChange=True");
        var (tls, datacenter) = (options.Tls, options.Datacenters[0]);
        Assert.Equal(("shop", 2.5, 3), (options.ClusterId, options.DefaultTimeout.TotalSeconds, options.Links.PingTimeout.TotalSeconds));
        Assert.Equal(
            ("a;b", "C:\\my certs\\c", "k", "i", "r", "{datacenter}.x"),
            (tls.CaFile, tls.CertificateFile, tls.KeyFile, tls.IssuersFile, tls.RevokedFile, tls.ServerName));
        Assert.Equal(("oc", "os"), (datacenter.OrleansClusterId, datacenter.OrleansServiceId));
        Assert.True(options.Links.AllowSystemChange);
    }

    [Theory]
    [InlineData(null, "is empty")]
    [InlineData(" ", "is empty")]
    [InlineData("Timeout=5", "has no Gateways")]
    [InlineData("Gateway=a=h:1", "'gateway' (did you mean Gateways?)")]
    [InlineData("Gateways=east=10.0.1.5:30000;west=10.0.2.5:30000", "Commas separate gateways, not semicolons")]
    [InlineData("Host=db;Password=hunter2", "unknown keyword 'host'")]
    [InlineData("redis://ann:hunter2@cache:6379?ssl=true", "has an unknown keyword.")]
    [InlineData("redis://ann:hunter2@cache:6379", "gateway 1 is not of the form")]
    [InlineData("Gateways=a=h:1,password=hunter2", "gateway 2 is not of the form")]
    [InlineData("Gateways=a=h:1,h:2", "gateway 2 has no datacenter")]
    [InlineData("Gateways=a=h:70000", "gateway 1 is not of the form")]
    [InlineData("Gateways=hunter2!=h:1", "the datacenter of gateway 1 has no valid name")]
    [InlineData("Gateways=a=h:1;Datacenter=a Password=hunter2", "wrong Datacenter")]
    [InlineData("Gateways=a=h:1;CaFile='hunter2", "is not a list of keyword=value")]
    [InlineData("Gateways=a=h:1;CaFile=;CertificateFile=", "wrong CaFile: it has no value")]
    [InlineData("Gateways=a=h:1;CaFile=ca.pem Password=hunter2", "a ; is missing")]
    [InlineData("Gateways=a=h:1;KeyFile=-----BEGIN PRIVATE KEY-----hunter2", "not its content")]
    [InlineData("Gateways=a=h:1;Timeout=5000", "a number of seconds")]
    [InlineData("Gateways=a=h:1;Timeout=0", "a number of seconds")]
    [InlineData("Gateways=a=h:1;Timeout=NaN", "a number of seconds")]
    public void A_mistake_is_named_and_no_value_is_repeated(string? text, string cause)
    {
        var refused = Assert.Throws<OptionsValidationException>(() => MultiDcClientOptions.Parse(text!));
        Assert.Contains(cause, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void What_the_builder_of_dotnet_writes_is_read_back() =>
        Gen.Select(Gen.Select(Gen.Int[1, 3], Gen.Int[1, 65535]).Array[1, 6], Gen.String[Gen.Char["ab ;'\"\\/é{"], 1, 12]).Sample(
            static (gateways, file) =>
            {
                var options = MultiDcClientOptions.Parse(new DbConnectionStringBuilder
                {
                    ["CaFile"] = file,
                    ["Gateways"] = string.Join(',', gateways.Select(static one => $"dc{one.Item1}=h:{one.Item2}")),
                }.ConnectionString);
                var expected = gateways.GroupBy(static one => $"dc{one.Item1}", static one => $"h:{one.Item2}");
                var listed = string.Join(' ', expected.Select(static one => $"{one.Key}={string.Join('+', one)}"));
                Assert.Equal(($"dc{gateways[0].Item1}: {listed}", file), (TopologyOf(options), options.Tls.CaFile));
            },
            iter: 500);

    [Fact]
    public void Any_text_is_read_or_refused_without_its_values() =>
        Gen.Int[0, Pieces.Length - 1].Select(static at => Pieces[at]).Array[0, 9].Sample(
                static parts =>
                {
                    if (Record.Exception(() => MultiDcClientOptions.Parse(string.Concat(parts))) is { } refused)
                    {
                        Assert.DoesNotContain("hunter2", Assert.IsType<OptionsValidationException>(refused).Message);
                    }
                },
                iter: 2000);

    internal static string TopologyOf(MultiDcClientOptions options) =>
        $"{options.Datacenter}: "
        + string.Join(' ', options.Datacenters.Select(static one => $"{one.Name}={string.Join('+', one.Gateways)}"));
}
