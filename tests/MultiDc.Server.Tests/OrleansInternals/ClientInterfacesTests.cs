using System.Reflection;
using System.Reflection.Emit;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Tests.OrleansInternals;

[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class ClientInterfacesTests
{
    [Fact]
    public void A_project_whose_name_begins_with_Orleans_belongs_to_the_application() =>
        Assert.False(ClientInterfaces.IsOfOrleans(AssemblyBuilder.DefineDynamicAssembly(new("Orleans.Shop"), AssemblyBuilderAccess.Run)));

    [Fact]
    public void Every_assembly_of_Orleans_with_a_grain_interface_is_recognized()
    {
        var assemblies = Directory.GetFiles(AppContext.BaseDirectory, "Orleans.*.dll")
            .Select(static file => Assembly.Load(Path.GetFileNameWithoutExtension(file)))
            .Where(static one => one.GetTypes().Any(static type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))).ToList();
        Assert.Contains(typeof(IManagementGrain).Assembly, assemblies);
        Assert.All(assemblies, static one => Assert.True(ClientInterfaces.IsOfOrleans(one)));
    }
}
