import{g as a,h as b}from"./chunk-WIGYPM3V.js";import"./chunk-IPLLTKL5.js";export{b as Graph,a as pollMs};
