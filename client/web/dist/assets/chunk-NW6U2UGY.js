import{bb as n}from"./chunk-G3L2ILTE.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
