using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Tells which arguments of a grain's constructors outlive the activation. A scoped or transient service ends with it.</summary>
internal sealed class InjectedServices(IServiceProvider services, IServiceCollection registrations)
{
    private readonly ConcurrentDictionary<Type, HashSet<object>> singletons = new();

    public string? FindDoubt(Type grain) => ParametersOf(grain).FirstOrDefault(one => !IsOfOrleans(one) && !IsSingleton(one)) is { } other
        ? $"its parameter {other.Name} is neither a persistent state nor a singleton service"
        : null;

    /// <summary>The singletons that the class receives, and the values of those that are options.</summary>
    public HashSet<object> SingletonsOf(Type grain) => singletons.GetOrAdd(
        grain, type => new(ParametersOf(type).Where(IsSingleton).SelectMany(Resolve).OfType<object>(), ReferenceEqualityComparer.Instance));

    private static IEnumerable<ParameterInfo> ParametersOf(Type grain) =>
        grain.GetConstructors().SelectMany(static one => one.GetParameters());

    private static bool IsOfOrleans(ParameterInfo parameter) => parameter.ParameterType == typeof(IGrainContext)
        || GrainClasses.DefinitionOf(parameter.ParameterType) == typeof(IPersistentState<>);

    private static object? KeyOf(ParameterInfo parameter) => parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key;

    // As in the container, the last registration wins, and an exact one precedes an open generic one.
    private bool IsSingleton(ParameterInfo parameter)
    {
        var registration = LastOf(parameter.ParameterType) ?? LastOf(GrainClasses.DefinitionOf(parameter.ParameterType));
        return registration?.Lifetime == ServiceLifetime.Singleton;

        ServiceDescriptor? LastOf(Type type) =>
            registrations.LastOrDefault(one => one.ServiceType == type && Equals(one.ServiceKey, KeyOf(parameter)));
    }

    private IEnumerable<object?> Resolve(ParameterInfo parameter)
    {
        var type = parameter.ParameterType;
        var service = KeyOf(parameter) is { } key ? services.GetRequiredKeyedService(type, key) : services.GetService(type);
        yield return service;
        if (service is IOptions<object> options && GrainClasses.DefinitionOf(type) == typeof(IOptions<>))
        {
            yield return options.Value;
        }
    }
}
