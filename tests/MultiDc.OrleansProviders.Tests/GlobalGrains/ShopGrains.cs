using System.Reflection;
using System.Reflection.Emit;
using Orleans.Configuration;
using Orleans.Serialization.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public interface IVisitGrain : IGrainWithStringKey
{
    Task<int> CountAsync();

    Task<string> SiloAsync();
}

public abstract class VisitGrainBase : Grain, IVisitGrain
{
    private int visits;

    public Task<int> CountAsync() => Task.FromResult(++visits);

    public Task<string> SiloAsync() => Task.FromResult(ServiceProvider.GetRequiredService<ILocalSiloDetails>().Name);
}

/// <summary>Makes grain classes in projects of any name. Only the silos to which a test deploys such a class have it.</summary>
internal static class ShopGrains
{
    public static Type Define(string project, string grainType, string? contract = null, Type? parameter = null)
    {
        var module = AssemblyBuilder.DefineDynamicAssembly(new(project), AssemblyBuilderAccess.Run).DefineDynamicModule(project);
        var grain = module.DefineType($"{project}.{grainType}Grain", TypeAttributes.Public, typeof(VisitGrainBase));
        if (contract is not null)
        {
            const TypeAttributes Interface = TypeAttributes.Public | TypeAttributes.Interface | TypeAttributes.Abstract;
            grain.AddInterfaceImplementation(module.DefineType(contract, Interface).CreateType());
        }

        // Such a class is only inspected, and never activated.
        if (parameter is not null)
        {
            grain.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, [parameter]).GetILGenerator().Emit(OpCodes.Ret);
        }

        return grain.CreateType();
    }

    public static ISiloBuilder Deploy(this ISiloBuilder silo, Type grainClass) => silo
        .Configure<TypeManifestOptions>(static options => options.AllowAllTypes = true)
        .Configure<GrainTypeOptions>(options => options.Classes.Add(grainClass));
}
