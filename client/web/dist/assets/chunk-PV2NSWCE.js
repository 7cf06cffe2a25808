import{fb as n}from"./chunk-43ZOUM43.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
