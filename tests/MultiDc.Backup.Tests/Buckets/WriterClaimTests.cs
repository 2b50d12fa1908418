using System.Text;
using CsCheck;
using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The rule that tells a system from a copy of its disks, and the formats of claims.</summary>
public sealed class WriterClaimTests
{
    private const string Own = "aaaaaaaaaaaaaaaa";
    private const string Other = "bbbbbbbbbbbbbbbb";

    private static readonly WriterClaim Claim = new("0123456789ab", 5, Own);

    [Theory]
    [InlineData("0123456789ab", 5, Own, true)]
    [InlineData("0123456789ab", 4, Other, true)]
    [InlineData("ffffffffffff", 9, Other, true)]
    [InlineData("0123456789ab", 5, Other, false)]
    [InlineData("0123456789ab", 6, Other, false)]
    public void A_system_keeps_its_id_unless_a_copy_has_come_as_far(string system, int number, string token, bool keeps) =>
        Assert.Equal(keeps, Claim.Resolve([new(system, number, token)]).System == Claim.System);

    [Fact]
    public void A_second_copy_does_not_take_the_id_of_the_first()
    {
        var original = Claim.Next(Other);
        var first = Claim.Resolve([original]).Next(Other);
        Assert.DoesNotContain(Claim.Resolve([original, first]).System, new[] { original.System, first.System });
    }

    /// <summary>Format 1. The file has the record in the ring, the name of the object, and its content.</summary>
    [Fact]
    [Trait("Check", "true")]
    public void The_formats_are_those_of_the_golden_file()
    {
        var golden = Repository.Read("tests", "MultiDc.Backup.Tests", "Buckets", "claim-1.txt").Split('\n', 3);
        string[] origins = ["0123456789ab", "56e9b398897d"];
        string[] written = [Claim.Record, Claim.ObjectName, Encoding.ASCII.GetString(KeyspaceRoster.Encode(origins))];
        Assert.Equal(golden, written);
        Assert.Equal(Claim, WriterClaim.ParseRecord(golden[0]));
        Assert.Equal(origins, KeyspaceRoster.Decode(Encoding.ASCII.GetBytes(golden[2]), default)!.Origins);
        Assert.Throws<BackupException>(() => WriterClaim.ParseRecord($"2 {Claim}"));
    }

    [Fact]
    public void Only_whole_names_and_contents_are_read() => Gen.Select(Gen.Long[1, 999_999_999_999], Gen.ULong, Gen.Int[1, 30]).Sample(
        static (number, token, cut) =>
        {
            var claim = new WriterClaim("0123456789ab", number, $"{token:x16}");
            Assert.Equal(claim, WriterClaim.Parse($"{claim}"));
            Assert.Null(WriterClaim.Parse($"{claim}"[..^cut]));
            Assert.Null(WriterClaim.Parse($"{claim}.{token:x}.new"));
            Assert.Null(KeyspaceRoster.Decode(KeyspaceRoster.Encode([claim.System, claim.System])[..^cut], default));
        });
}
