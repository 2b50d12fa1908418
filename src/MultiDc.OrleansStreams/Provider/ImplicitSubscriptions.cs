using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Metadata;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The implicit subscribers of a stream, and a class of which this silo cannot tell whether it is one.</summary>
internal sealed record ImplicitMatches(Subscriber[] Subscribers, string? UndecidedClass);

/// <summary>Finds the grains that subscribe to a stream with an attribute.</summary>
internal sealed class ImplicitSubscriptions(IServiceProvider services, ILogger logger)
{
    private readonly GrainBindingsResolver resolver = services.GetRequiredService<GrainBindingsResolver>();
    private readonly ConcurrentDictionary<string, IStreamNamespacePredicate> predicates = new();

    /// <summary>Finds them among the classes of this cluster's manifest.</summary>
    public Subscriber[] Find(StreamName stream) => Find(stream, resolver.GetAllBindings().Bindings.Values).Subscribers;

    public ImplicitMatches Find(StreamName stream, IEnumerable<GrainBindings> classes)
    {
        var id = stream.Id;
        if (string.IsNullOrWhiteSpace(id.GetNamespace()))
        {
            return new([], null);
        }

        var found = new List<Subscriber?>();
        string? undecided = null;
        foreach (var grainClass in classes.Where(static one => !one.Bindings.IsEmpty))
        {
            try
            {
                found.Add(Match(grainClass, stream, id));
            }
            catch (Exception exception)
            {
                logger.Undecided(grainClass.GrainType, stream, exception.Message);
                undecided = $"{grainClass.GrainType}";
            }
        }

        return new([.. found.OfType<Subscriber>().Distinct()], undecided);
    }

    private Subscriber? Match(GrainBindings grainClass, StreamName stream, StreamId id)
    {
        var binding = grainClass.Bindings.FirstOrDefault(one =>
            one.GetValueOrDefault(WellKnownGrainTypeProperties.BindingTypeKey) == WellKnownGrainTypeProperties.StreamBindingTypeValue
            && predicates.GetOrAdd(one[WellKnownGrainTypeProperties.StreamBindingPatternKey], Parse).IsMatch(id.GetNamespace()!));
        if (binding is null)
        {
            return null;
        }

        var name = binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamIdMapperKey);
        var mapper = services.GetRequiredKeyedService<IStreamIdMapper>(string.IsNullOrWhiteSpace(name) ? DefaultStreamIdMapper.Name : name);
        try
        {
            var consumer = Subscriber.NameOf(GrainId.Create(grainClass.GrainType, mapper.GetGrainKeyId(grainClass, id)));

            // The id is stored, so its derivation is a format.
            return new(new(SHA256.HashData(Encoding.UTF8.GetBytes($"{stream}:{consumer}")).AsSpan(0, 16)), consumer, Cluster: null);
        }
        catch (Exception unfit) when (unfit is ArgumentException or FormatException or OverflowException)
        {
            // No grain of the class has such a key.
            logger.NotMapped(grainClass.GrainType, stream, unfit.Message);
            return null;
        }
    }

    private IStreamNamespacePredicate Parse(string pattern)
    {
        foreach (var parser in services.GetServices<IStreamNamespacePredicateProvider>())
        {
            if (parser.TryGetPredicate(pattern, out var predicate))
            {
                return predicate;
            }
        }

        throw new InvalidOperationException($"No IStreamNamespacePredicateProvider knows the pattern '{pattern}'.");
    }
}
