using System.Text;
using MultiDc.Access;
using MultiDc.Server.Access;

namespace MultiDc.Server.Tests.Access;

/// <summary>Who may do what where: the decision by itself.</summary>
public sealed class AccessPolicyTests
{
    private static readonly AccessPolicy Policy = new(["root"], AccessRecord.Empty
        .With(new("shop", "orders", "eu/", AccessRight.Write))
        .With(new("shop", "orders", "", AccessRight.Read))
        .With(new("clerk", "orders", "eu/", AccessRight.Read))
        .With(new("chief", "orders", "", AccessRight.Admin))
        .With(new("operator", AccessRole.AllKeyspaces, "", AccessRight.Admin))
        .With(new(AccessRole.Everybody, "news", "", AccessRight.Read)));

    [Theory]
    [InlineData("root", "anything", "k", 3)]
    [InlineData("operator", "anything", "k", 3)]
    [InlineData("operator", AccessRole.AllKeyspaces, "", 3)]
    [InlineData("chief", "orders", "k", 3)]
    [InlineData("chief", "carts", "k", 0)]
    [InlineData("chief", AccessRole.AllKeyspaces, "", 0)]
    [InlineData("shop", "orders", "eu/1", 2)]
    [InlineData("shop", "orders", "us/1", 1)]
    [InlineData("shop", "orders", "eu", 1)]
    [InlineData("shop", "orders", "", 1)]
    [InlineData("shop", "news", "today", 1)]
    [InlineData("clerk", "orders", "eu/1", 1)]
    [InlineData("clerk", "orders", "eu", 0)]
    [InlineData("clerk", "orders", "", 0)]
    [InlineData("stranger", "news", "today", 1)]
    [InlineData("stranger", "orders", "eu/1", 0)]
    public void A_user_has_the_rights_of_his_roles(string user, string keyspace, string keyOrPrefix, int greatest)
    {
        var rights = Policy.RightsOf(user, keyspace);
        foreach (var right in Enum.GetValues<AccessRight>())
        {
            Assert.Equal((int)right <= greatest, rights.Covers(right, Encoding.UTF8.GetBytes(keyOrPrefix)));
        }
    }

    [Fact]
    public void A_user_learns_which_of_his_keys_somebody_may_write_in_just_one_spelling()
    {
        var policy = new AccessPolicy([], AccessRecord.Empty.With(new("reader", "k", "s/", AccessRight.Read))
            .With(new("one", "k", "s/a/", AccessRight.Write)).With(new("one", "k", "hidden/", AccessRight.Write))
            .With(new("one", "other", "s/c/", AccessRight.Write))
            .With(new("both", "k", "s/b/", AccessRight.Write)).With(new("both", "k", "s/B/", AccessRight.Write)));
        Assert.Equal([new("", "k", "s/a/", AccessRight.Write)], policy.Describe(AccessMode.Enforce, "reader").CaseSensitiveRoles);
    }

    [Theory]
    [InlineData("multidc.lock/{eu/stock}", true)]
    [InlineData("multidc.lock/eu/{stock}", true)]
    [InlineData("multidc.semaphore/{eu/stock}/3", true)]
    [InlineData("multidc.lock/{us/stock}", false)]
    [InlineData("multidc.lock/", false)]
    [InlineData("multidc.lock", false)]
    [InlineData("{eu/stock}", false)]
    public void A_prefix_covers_the_locks_whose_names_begin_with_it(string key, bool isCovered) =>
        Assert.Equal(isCovered, Policy.RightsOf("shop", "orders").Covers(AccessRight.Write, Encoding.UTF8.GetBytes(key)));

    [Fact]
    public void A_new_role_replaces_the_one_for_the_same_prefix()
    {
        var record = AccessRecord.Empty.With(new("shop", "orders", "", AccessRight.Write));
        Assert.Same(record, record.With(new("shop", "orders", "", AccessRight.Write)));
        var less = record.With(new("shop", "orders", "", AccessRight.Read));
        Assert.Equal(new AccessRole("shop", "orders", "", AccessRight.Read), Assert.Single(less.Roles));
        Assert.Equal(2ul, less.Version);
    }

    [Fact]
    public void Roles_are_taken_away_by_keyspace_and_prefix_or_all_at_once()
    {
        var record = Policy.Record;
        Assert.Same(record, record.Without("shop", "carts", null));
        Assert.Same(record, record.Without("nobody", null, null));
        Assert.Equal("", Assert.Single(record.Without("shop", "orders", "eu/").Roles, static role => role.User == "shop").Prefix);
        Assert.DoesNotContain(record.Without("shop", null, null).Roles, static role => role.User == "shop");
        Assert.Equal(record.Roles.Length - 2, record.Without("shop", null, null).Roles.Length);
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_record_is_stored_as_in_every_version()
    {
        const string golden = """{"format":1,"version":2,"roles":[{"user":"*","keyspace":"news","prefix":"","right":"read"},"""
            + """{"user":"shop","keyspace":"orders","prefix":"eu/","right":"write"}]}""";
        var record = AccessRecord.Empty.With(new("shop", "orders", "eu/", AccessRight.Write))
            .With(new(AccessRole.Everybody, "news", "", AccessRight.Read));
        Assert.Equal(golden, Encoding.UTF8.GetString(AccessRecordJson.Serialize(record)));
        Assert.Equal(record.Roles.ToArray(), AccessRecordJson.Deserialize(Encoding.UTF8.GetBytes(golden)).Roles.ToArray());
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("""{"format":2,"version":1,"roles":[]}""")]
    [InlineData("""{"format":1,"version":1}""")]
    [InlineData("""{"format":1,"version":1,"roles":[null]}""")]
    [InlineData("""{"format":1,"version":1,"roles":[{"user":"a","keyspace":"b","prefix":"","right":"all"}]}""")]
    [InlineData("""{"format":1,"version":1,"roles":[{"user":"a","keyspace":"multidc.ring","prefix":"","right":"read"}]}""")]
    public void Other_records_are_refused(string stored) =>
        Assert.Throws<FormatException>(() => AccessRecordJson.Deserialize(Encoding.UTF8.GetBytes(stored)));

    [Theory]
    [InlineData("", "orders", "", AccessRight.Read)]
    [InlineData("a\nb", "orders", "", AccessRight.Read)]
    [InlineData("shop", "Orders", "", AccessRight.Read)]
    [InlineData("shop", "multidc.ring", "", AccessRight.Read)]
    [InlineData("shop", "orders", "eu/", AccessRight.Admin)]
    [InlineData("shop", "orders", "", (AccessRight)0)]
    public void A_role_that_cannot_be_is_described(string user, string keyspace, string prefix, AccessRight right) =>
        Assert.NotNull(new AccessRole(user, keyspace, prefix, right).DescribeProblem());
}
