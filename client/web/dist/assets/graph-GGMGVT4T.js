import{g as a,h as b}from"./chunk-JMVHC7CM.js";import"./chunk-QMKFOSGE.js";export{b as Graph,a as pollMs};
