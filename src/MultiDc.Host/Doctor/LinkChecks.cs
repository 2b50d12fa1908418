using MultiDc.CommandLine.Status;
using MultiDc.Grains;

namespace MultiDc.Host.Doctor;

/// <summary>Finds links that work now, but that a restart would break.</summary>
internal static class LinkChecks
{
    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        if (facts.HasChangedKey)
        {
            yield return new(
                Severity.Critical, Check.Links,
                "This configuration has a different MultiDc:SiloKey than the running silos, which would refuse a silo that starts with it",
                "Restore the key before you restart a silo, unless you are changing it on all silos. If the silo gets its key from a --set "
                + "option or an environment variable, pass the same one to doctor");
        }

        foreach (var same in LinksAtRisk.Find(facts.Replicas).GroupBy(static one => one.Problem.Fault))
        {
            yield return new(
                Severity.Critical, Check.Links, $"The system would not survive a restart: {string.Join("; ", LinkProblem.Describe(same))}",
                $"{AdviseOn(same.Key)}: {LinkProblem.Guide}");
        }
    }

    private static string AdviseOn(LinkFault fault) => fault switch
    {
        LinkFault.Certificate => "Before you restart any silo, correct the certificate, or add its CA to the CA file of every silo",
        LinkFault.Key => "Before you restart another silo, give all silos the same MultiDc:SiloKey",
        LinkFault.Dns => "Before you restart any silo, restore the DNS name or repair the name servers",
        LinkFault.Address => "Before you restart any silo, correct the DNS record or the load balancer",
        LinkFault.Conflict => "Two silos act as the same datacenter. Stop the one that should not run",
        _ => "Before you restart any silo, check the firewall, the load balancer and the DNS record",
    };
}
