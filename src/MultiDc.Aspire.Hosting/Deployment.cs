using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace MultiDc.AspireHosting;

/// <summary>MultiDc in a published application: it runs elsewhere, and the deployment supplies its connection strings.</summary>
internal static class Deployment
{
    public static IResourceBuilder<MultiDcResource> Add(
        IDistributedApplicationBuilder builder, string name, IEnumerable<string> datacenters, string command, string folder)
    {
        // The parameter takes the resource's place in the model, so that every publisher treats it like any other connection string.
        var parameter = builder.AddConnectionString(name).Resource;
        var system = builder.CreateResourceBuilder(
            new MultiDcResource(name, command, folder, new(folder), _ => parameter.ConnectionStringExpression));
        foreach (var datacenter in datacenters)
        {
            system.Resource.Add(new Datacenter(datacenter, system));
        }

        builder.Eventing.Subscribe<BeforeStartEvent>((_, _) =>
        {
            SeparateDatacenters(builder, system.Resource, parameter);
            return Task.CompletedTask;
        });
        return system;
    }

    // A connection string names the client's own datacenter, so the projects of different datacenters cannot share one.
    private static void SeparateDatacenters(IDistributedApplicationBuilder builder, MultiDcResource system, IResource shared)
    {
        var users = builder.Resources.OfType<IResourceWithEnvironment>().Where(resource => References(resource, system))
            .ToLookup(system.FindPlaceOf);
        foreach (var neighbors in users.Where(static group => group.Key is not null))
        {
            var own = builder.AddConnectionString($"{system.Name}-{neighbors.Key!.Name}").Resource;
            foreach (var user in neighbors)
            {
                builder.CreateResourceBuilder(user).WithEnvironment(context => Replace(context.EnvironmentVariables, system, own));
            }
        }

        // The deployment must not ask for a value that nothing uses.
        if (!users.Contains(null) && builder.Resources.Any(resource => system.FindPlaceOf(resource) is not null))
        {
            builder.Resources.Remove(shared);
        }
    }

    private static bool References(IResource resource, MultiDcResource system) =>
        resource.Annotations.OfType<ResourceRelationshipAnnotation>().Any(one => one.Resource == system && one.Type == "Reference");

    private static void Replace(Dictionary<string, object> variables, MultiDcResource system, IResourceWithConnectionString own)
    {
        foreach (var (name, value) in variables.ToArray())
        {
            if (value is ConnectionStringReference reference && reference.Resource == system)
            {
                variables[name] = new ConnectionStringReference(own, reference.Optional);
            }
        }

        // UseMultiDcApplication reads this name, whatever the resource is called.
        variables["ConnectionStrings__multidc"] = new ConnectionStringReference(own, optional: false);
    }
}
