import{a,b}from"./chunk-OTLDRUK7.js";import"./chunk-HBKMJS6O.js";export{a as CatchUpBar,b as Earlier};
