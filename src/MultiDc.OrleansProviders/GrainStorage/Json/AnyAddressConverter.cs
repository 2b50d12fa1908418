using System.Net;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Also converts constants such as <see cref="IPAddress.Loopback"/>, which have a subclass that Orleans overlooks.</summary>
internal sealed class AnyAddressConverter : IPAddressConverter
{
    public override bool CanConvert(Type objectType) => objectType.IsAssignableTo(typeof(IPAddress));
}
