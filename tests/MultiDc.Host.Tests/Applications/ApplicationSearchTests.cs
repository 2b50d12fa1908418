using MultiDc.Host.Applications;

namespace MultiDc.Host.Tests.Applications;

public sealed class ApplicationSearchTests
{
    [Theory]
    [InlineData("shop", "shop-cluster", "shop [shop-cluster]")]
    [InlineData("default", "members", "default [members]")]
    [InlineData("shop-restored shop", "shop-cluster", "shop [shop-cluster], shop-restored []")]
    [InlineData(null, "members", "members []")]
    public void Membership_is_shown_with_the_state_that_it_belongs_to(string? homes, string membership, string expected)
    {
        var found = (homes?.Split(' ') ?? []).Select(static home => new ApplicationKeyspace("shop", home, IsHome: true))
            .Append(new("shop", membership, IsHome: false));

        var grouped = ApplicationSearch.Group(found).Select(static one => $"{one.Keyspace} [{string.Join(' ', one.MembershipKeyspaces!)}]");

        Assert.Equal(expected, string.Join(", ", grouped));
    }

    [Theory]
    [InlineData(true, "shop")]
    [InlineData(false, "shop-reminders")]
    public void A_keyspace_of_reminders_is_listed_only_if_the_application_has_no_state(bool hasState, string expected)
    {
        List<ApplicationKeyspace> found = [new("shop", "shop-reminders", IsHome: false, HasReminders: true), new("shop", "members", false)];
        if (hasState)
        {
            found.Add(new("shop", "shop", IsHome: true));
        }

        var application = Assert.Single(ApplicationSearch.Group(found));

        Assert.Equal(expected, application.Keyspace);
        Assert.Contains("members", application.MembershipKeyspaces!);
    }
}
